package group

import (
	"bytes"
	"crypto/rand"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
)

// The limits of session.timeout.ms are a broker's defaults.
const leastSession, mostSession = 6 * time.Second, 30 * time.Minute

// Join lets a member join a group. The channel gets the answer, at the latest when the rebalance has timed out.
func (c *Coordinator) Join(client Client, req *kmsg.JoinGroupRequest) <-chan *kmsg.JoinGroupResponse {
	answer := make(chan *kmsg.JoinGroupResponse, 1)
	c.with(req.Group, func(g *group) {
		if id, code := g.join(client, req, answer); code != 0 {
			answer <- joinError(id, code)
		}
	})
	return answer
}

func joinError(memberID string, code int16) *kmsg.JoinGroupResponse {
	return &kmsg.JoinGroupResponse{ErrorCode: code, Generation: -1, MemberID: memberID, Protocol: new("")}
}

// join returns an error code and the member ID for it, or else takes care of the answer.
func (g *group) join(client Client, req *kmsg.JoinGroupRequest, answer chan<- *kmsg.JoinGroupResponse) (id string, code int16) {
	const withInvitation = 4
	id, isNew := req.MemberID, req.MemberID == ""
	m, unknown := g.find(id, req.InstanceID)
	session := time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	switch {
	case req.Group == "" || tooLong(req.Group):
		return id, kerr.InvalidGroupID.Code
	case tooLong(req.ProtocolType) || req.InstanceID != nil && tooLong(*req.InstanceID) ||
		slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return tooLong(p.Name) }):
		return id, kerr.InvalidRequest.Code
	case session < leastSession || session > mostSession:
		return id, kerr.InvalidSessionTimeout.Code
	case !g.accepts(req, m):
		return id, kerr.InconsistentGroupProtocol.Code
	case !g.hasRoom(g.growth(m, client, req)):
		return id, kerr.GroupMaxSizeReached.Code
	case isNew:
		id = usertext.Clip(client.ID, 255) + "-" + rand.Text()
	case unknown != 0 && !g.uninvite(id):
		return id, unknown
	}
	if isNew && req.InstanceID == nil && req.Version >= withInvitation {
		g.invite(id, session)
		return id, kerr.MemberIDRequired.Code
	}
	formerLeader := g.leader
	switch {
	case m == nil:
		m = &member{instanceID: req.InstanceID, sessionTimeout: session}
		g.members = append(g.members, m)
		g.watch(m)
	case m.id != id: // a static member has started again
		if m.refuse(kerr.FencedInstanceID); g.leader == m.id {
			g.leader = id
		}
	default:
		m.refuse(kerr.RebalanceInProgress)
	}
	known, replaced, same := m.id != "", m.id != "" && m.id != id, sameProtocols(m.protocols, req.Protocols)
	g.update(m, id, client, req)
	switch {
	case replaced && g.state == stable && g.chooseProtocol() == g.protocol:
		answer <- g.rejoined(m, formerLeader, req.Version)
	case known && !replaced && same && (g.state == completing || g.state == stable && id != g.leader): // it has missed the answer
		answer <- g.joined(m)
	default:
		m.joining = answer
		g.rebalance()
	}
	return id, 0
}

// tooLong reports whether a name doesn't fit into the responses for older clients.
func tooLong(name string) bool { return len(name) > math.MaxInt16 }

// growth returns how much more memory a member takes after a request. m is nil for a new one.
func (g *group) growth(m *member, client Client, req *kmsg.JoinGroupRequest) int64 {
	after := member{instanceID: req.InstanceID, client: client, protocols: req.Protocols}
	if m == nil {
		return after.size(g.name, req.ProtocolType)
	}
	after.assignment = m.assignment
	return after.size(g.name, req.ProtocolType) - m.bytes
}

// update takes over what a member has sent.
func (g *group) update(m *member, id string, client Client, req *kmsg.JoinGroupRequest) {
	m.id, m.client, m.seen, g.protocolType = id, client, time.Now(), req.ProtocolType
	m.sessionTimeout = time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	m.expiry.Reset(m.sessionTimeout)
	if m.rebalanceTimeout = time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond; m.rebalanceTimeout <= 0 {
		m.rebalanceTimeout = m.sessionTimeout // version 0 has none
	}
	m.protocols = make([]kmsg.JoinGroupRequestProtocol, len(req.Protocols))
	for i, p := range req.Protocols {
		m.protocols[i] = kmsg.JoinGroupRequestProtocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)}
	}
	g.account(m)
}

func sameProtocols(a, b []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(a, b, func(a, b kmsg.JoinGroupRequestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// accepts reports whether a request has a protocol that all other members have. sender is nil for a new member.
func (g *group) accepts(req *kmsg.JoinGroupRequest, sender *member) bool {
	const mostProtocols = 64 // comparing them takes quadratic time
	if req.ProtocolType == "" || len(g.members) > 0 && req.ProtocolType != g.protocolType || len(req.Protocols) > mostProtocols {
		return false
	}
	return slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return g.allHave(p.Name, sender) })
}

func (g *group) allHave(protocol string, except *member) bool {
	return !slices.ContainsFunc(g.members, func(m *member) bool {
		_, has := m.metadata(protocol)
		return !has && m != except
	})
}

func (g *group) hasRoom(bytes int64) bool {
	if bytes <= 0 || g.coordinator.bytes.Load()+bytes <= mostBytes {
		return true
	}
	g.coordinator.log.Warn("the members of all groups take too much memory, refusing more", slog.String("group", g.name), slog.Int("limit", mostBytes))
	return false
}

// invite remembers the ID that a new member must join with. So a client that repeats its request adds only one member.
func (g *group) invite(id string, timeout time.Duration) {
	if g.invited == nil {
		g.invited = map[string]*time.Timer{}
	}
	g.coordinator.bytes.Add(memberBytes + int64(len(g.name)))
	g.invited[id] = time.AfterFunc(timeout, func() { g.locked(func() { g.uninvite(id) }) })
}

// uninvite forgets an invitation, and reports whether there was one.
func (g *group) uninvite(id string) bool {
	timer, ok := g.invited[id]
	if ok {
		timer.Stop()
		delete(g.invited, id)
		g.coordinator.bytes.Add(-memberBytes - int64(len(g.name)))
	}
	return ok
}

// joined returns the answer for a member of this generation. Only the leader learns about the others.
func (g *group) joined(m *member) *kmsg.JoinGroupResponse {
	resp := &kmsg.JoinGroupResponse{Generation: g.generation, ProtocolType: new(g.protocolType), Protocol: new(g.protocol), LeaderID: g.leader, MemberID: m.id}
	if m.id == g.leader {
		for _, other := range g.members {
			metadata, _ := other.metadata(g.protocol)
			resp.Members = append(resp.Members, kmsg.JoinGroupResponseMember{MemberID: other.id, InstanceID: other.instanceID, ProtocolMetadata: metadata})
		}
	}
	return resp
}

// rejoined is like joined, for a static member that keeps its assignment. If it leads, it must not compute a new one.
func (g *group) rejoined(m *member, formerLeader string, version int16) *kmsg.JoinGroupResponse {
	const withSkipAssignment = 9
	resp := g.joined(m)
	if resp.SkipAssignment = m.id == g.leader; version < withSkipAssignment {
		resp.LeaderID, resp.Members = formerLeader, nil
	}
	return resp
}
