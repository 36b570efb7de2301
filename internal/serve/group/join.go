package group

import (
	"bytes"
	"crypto/rand"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
)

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
	m, unknown := g.find(req.MemberID, req.InstanceID)
	code = g.checkJoin(req, m)
	if code != 0 {
		return req.MemberID, code
	}
	id, code = g.identify(client, req, unknown)
	if code != 0 {
		return id, code
	}
	if m == nil {
		m = g.newMember(id, req.InstanceID)
	}
	after := member{instanceID: m.instanceID, client: client, protocols: req.Protocols, assignment: m.assignment}
	if !m.seat.Resize(client.Holder, after.size(g.name, req.ProtocolType)) {
		return req.MemberID, kerr.GroupMaxSizeReached.Code
	}
	switch {
	case m.place == nil:
		g.joinNew(m, client, req, answer)
	case m.id != id:
		g.replace(m, id, client, req, answer)
	default:
		g.joinAgain(m, client, req, answer)
	}
	return id, 0
}

// checkJoin returns the error code for a request that is invalid in this group. sender is nil for a new member.
func (g *group) checkJoin(req *kmsg.JoinGroupRequest, sender *member) int16 {
	session := time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	longProtocol := slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return tooLong(p.Name) })
	switch {
	case req.Group == "" || tooLong(req.Group):
		return kerr.InvalidGroupID.Code
	case longProtocol || tooLong(req.ProtocolType) || req.InstanceID != nil && tooLong(*req.InstanceID):
		return kerr.InvalidRequest.Code
	case session < g.coordinator.leastSession || session > g.coordinator.mostSession:
		return kerr.InvalidSessionTimeout.Code
	case g.consumers != nil:
		return g.refuseClassic()
	case !g.accepts(req, sender):
		return kerr.InconsistentGroupProtocol.Code
	}
	return 0
}

// identify returns the member ID for a request, and an error code if it can't join with it now. unknown is the code of find.
func (g *group) identify(client Client, req *kmsg.JoinGroupRequest, unknown int16) (string, int16) {
	const withInvitation = 4
	invitations := &g.coordinator.invitations
	if req.MemberID != "" {
		if unknown != 0 && !invitations.take(g.name, req.MemberID) {
			return req.MemberID, unknown
		}
		return req.MemberID, 0
	}
	id := usertext.Clip(client.ID, 255) + "-" + rand.Text()
	if req.InstanceID == nil && req.Version >= withInvitation {
		invitations.add(g.name, id, time.Duration(req.SessionTimeoutMillis)*time.Millisecond)
		return id, kerr.MemberIDRequired.Code
	}
	return id, 0
}

func (g *group) joinNew(m *member, client Client, req *kmsg.JoinGroupRequest, answer chan<- *kmsg.JoinGroupResponse) {
	if g.size() == 0 {
		g.resume()
	}
	g.enroll(m)
	g.update(m, client, req)
	g.awaitRebalance(m, answer)
}

func (g *group) joinAgain(m *member, client Client, req *kmsg.JoinGroupRequest, answer chan<- *kmsg.JoinGroupResponse) {
	g.refuse(m, kerr.RebalanceInProgress)
	same := sameProtocols(m.protocols, req.Protocols)
	g.update(m, client, req)
	missedAnswer := same && (g.state == completing || g.state == stable && m.id != g.leader)
	if missedAnswer {
		answer <- g.joined(m)
		return
	}
	g.awaitRebalance(m, answer)
}

// replace gives the place of a static member to a process that has started again, and fences the former one.
func (g *group) replace(m *member, id string, client Client, req *kmsg.JoinGroupRequest, answer chan<- *kmsg.JoinGroupResponse) {
	g.refuse(m, kerr.FencedInstanceID)
	formerLeader := g.leader
	if g.leader == m.id {
		g.leader = id
	}
	g.rename(m, id)
	g.update(m, client, req)
	if g.state == stable && g.chooseProtocol() == g.protocol {
		g.save()
		answer <- g.rejoined(m, formerLeader, req.Version)
		return
	}
	g.unsaved++
	g.awaitRebalance(m, answer)
}

// awaitRebalance lets a member wait for the next generation.
func (g *group) awaitRebalance(m *member, answer chan<- *kmsg.JoinGroupResponse) {
	m.joining = answer
	g.joining++
	g.rebalance()
}

// tooLong reports whether a name doesn't fit into the responses for older clients.
func tooLong(name string) bool { return len(name) > math.MaxInt16 }

// update takes over what a member has sent.
func (g *group) update(m *member, client Client, req *kmsg.JoinGroupRequest) {
	m.client = client
	g.protocolType = req.ProtocolType
	g.beginSession(m, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis)
	protocols := make([]kmsg.JoinGroupRequestProtocol, len(req.Protocols))
	for i, p := range req.Protocols {
		protocols[i] = kmsg.JoinGroupRequestProtocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)}
	}
	g.setProtocols(m, protocols)
}

func sameProtocols(a, b []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(a, b, func(a, b kmsg.JoinGroupRequestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// accepts reports whether a request has a protocol that all other members have. sender is nil for a new member.
func (g *group) accepts(req *kmsg.JoinGroupRequest, sender *member) bool {
	const mostProtocols = 64 // comparing them takes quadratic time
	if req.ProtocolType == "" || g.size() > 0 && req.ProtocolType != g.protocolType || len(req.Protocols) > mostProtocols {
		return false
	}
	return slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return g.allHave(p.Name, sender) })
}

// joined returns the answer for a member of this generation. Only the leader learns about the others.
func (g *group) joined(m *member) *kmsg.JoinGroupResponse {
	resp := &kmsg.JoinGroupResponse{Generation: g.generation, ProtocolType: new(g.protocolType), Protocol: new(g.protocol), LeaderID: g.leader, MemberID: m.id}
	if m.id == g.leader {
		for other := range g.all() {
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
	resp.SkipAssignment = m.id == g.leader
	if version < withSkipAssignment {
		resp.LeaderID = formerLeader
		resp.Members = nil
	}
	return resp
}
