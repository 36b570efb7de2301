package group

import (
	"bytes"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The states of a group, by Kafka's names.
const (
	Empty      = "Empty"
	preparing  = "PreparingRebalance"
	completing = "CompletingRebalance"
	stable     = "Stable"
)

type group struct {
	coordinator *Coordinator
	name        string

	mu                     sync.Mutex
	dropped                bool
	state                  string
	generation             int32
	protocolType, protocol string
	leader                 string
	members                []*member
	invited                map[string]*time.Timer
	// deadline ends the states of a rebalance. It is nil in the others.
	deadline *time.Timer
}

// enter changes the state. timedOut is called if the group still is in it after the longest rebalance timeout.
func (g *group) enter(state string, timedOut func()) {
	if g.deadline != nil {
		g.deadline.Stop()
	}
	if g.state, g.deadline = state, nil; timedOut == nil {
		return
	}
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	var timer *time.Timer
	timer = time.AfterFunc(longest, func() {
		g.locked(func() {
			if g.deadline == timer {
				timedOut()
			}
		})
	})
	g.deadline = timer
}

// rebalance makes all members join again, and starts the next generation once they have.
func (g *group) rebalance() {
	if len(g.members) == 0 {
		g.enter(Empty, nil)
		return
	}
	if g.state != preparing {
		for _, m := range g.members {
			if m.syncing != nil {
				m.refuse(kerr.RebalanceInProgress)
			}
		}
		g.enter(preparing, g.joinTimedOut)
	}
	if !slices.ContainsFunc(g.members, func(m *member) bool { return m.joining == nil }) {
		g.nextGeneration()
	}
}

// joinTimedOut goes on without the members that haven't joined. Static ones keep their place until their sessions end.
func (g *group) joinTimedOut() {
	g.forget(func(m *member) bool { return m.joining == nil && m.instanceID == nil }, "it hasn't joined the rebalance in time")
	switch {
	case slices.ContainsFunc(g.members, func(m *member) bool { return m.joining != nil }):
		g.nextGeneration()
	case len(g.members) > 0:
		g.enter(preparing, g.joinTimedOut)
	default:
		g.enter(Empty, nil)
	}
}

func (g *group) nextGeneration() {
	g.generation++
	g.protocol = g.chooseProtocol()
	if leader, _ := g.find(g.leader, nil); leader == nil || leader.joining == nil {
		g.leader = g.members[slices.IndexFunc(g.members, func(m *member) bool { return m.joining != nil })].id
	}
	g.enter(completing, func() {
		g.forget(func(m *member) bool { return !m.synced }, "it hasn't asked for its assignment in time")
		g.rebalance()
	})
	for _, m := range g.members {
		if m.synced = false; m.joining != nil {
			m.joining <- g.joined(m)
			m.joining, m.seen = nil, time.Now()
		}
	}
}

// chooseProtocol returns the protocol that most members prefer, of those that all have.
func (g *group) chooseProtocol() (chosen string) {
	votes := map[string]int{}
	for _, p := range g.members[0].protocols {
		if g.allHave(p.Name, nil) {
			votes[p.Name] = 0
		}
	}
	most := 0
	for _, m := range g.members {
		for _, p := range m.protocols {
			if n, common := votes[p.Name]; common {
				if votes[p.Name]++; n >= most {
					chosen, most = p.Name, n+1
				}
				break
			}
		}
	}
	return chosen
}

func (g *group) remove(m *member, reason string) {
	g.forget(func(other *member) bool { return other == m }, reason)
	g.rebalance()
}

// forget removes some members. The caller must start a rebalance.
func (g *group) forget(selected func(*member) bool, reason string) {
	g.members = slices.DeleteFunc(g.members, func(m *member) bool {
		if !selected(m) {
			return false
		}
		m.refuse(kerr.UnknownMemberID)
		m.expiry.Stop()
		m.expiry = nil
		g.coordinator.bytes.Add(-m.bytes)
		g.coordinator.log.Info("member removed: "+reason, slog.String("group", g.name), slog.String("member", m.id))
		return true
	})
}

// Sync passes the leader's assignment to the members. The channel gets the answer, at the latest when the rebalance has timed out.
func (c *Coordinator) Sync(req *kmsg.SyncGroupRequest) <-chan *kmsg.SyncGroupResponse {
	answer := make(chan *kmsg.SyncGroupResponse, 1)
	c.with(req.Group, func(g *group) {
		if code := g.sync(req, answer); code != 0 {
			answer <- &kmsg.SyncGroupResponse{ErrorCode: code}
		}
	})
	return answer
}

// sync returns an error code, or else takes care of the answer.
func (g *group) sync(req *kmsg.SyncGroupRequest, answer chan<- *kmsg.SyncGroupResponse) int16 {
	m, code := g.check(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != 0:
		return code
	case req.ProtocolType != nil && *req.ProtocolType != g.protocolType, req.Protocol != nil && *req.Protocol != g.protocol:
		return kerr.InconsistentGroupProtocol.Code
	case g.state == preparing:
		return kerr.RebalanceInProgress.Code
	case g.state == completing && m.id == g.leader && !g.assign(req.GroupAssignment):
		return kerr.GroupMaxSizeReached.Code
	}
	m.refuse(kerr.RebalanceInProgress)
	m.syncing, m.synced = answer, true
	for _, m := range g.members {
		if g.state == stable && m.syncing != nil {
			m.syncing <- &kmsg.SyncGroupResponse{ProtocolType: new(g.protocolType), Protocol: new(g.protocol), MemberAssignment: m.assignment}
			m.syncing, m.seen = nil, time.Now()
		}
	}
	return 0
}

// assign ends a rebalance. It returns false if there is no memory for the assignments.
func (g *group) assign(assignments []kmsg.SyncGroupRequestGroupAssignment) bool {
	byID, size := map[string][]byte{}, 0
	for _, a := range assignments {
		byID[a.MemberID] = a.MemberAssignment
	}
	for _, m := range g.members {
		size += len(byID[m.id]) - len(m.assignment)
	}
	if !g.hasRoom(int64(size)) {
		return false
	}
	for _, m := range g.members {
		m.assignment = bytes.Clone(byID[m.id])
		g.account(m)
	}
	g.enter(stable, nil)
	g.coordinator.log.Info("group rebalanced", slog.String("group", g.name), slog.Int("generation", int(g.generation)), slog.Int("members", len(g.members)))
	return true
}
