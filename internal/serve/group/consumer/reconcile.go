package consumer

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
)

// reconcile moves a member toward its target, as far as its heartbeat allows, and reports whether that has changed
// anything. The member first gives up partitions. Only then it gets the target's epoch, and the partitions that are free.
func (g *Group) reconcile(m *member, req *kmsg.ConsumerGroupHeartbeatRequest) (moved bool) {
	switch {
	case m.state == coordinator.MemberStable && m.epoch == g.assignmentEpoch:
		return false
	case m.state == coordinator.MemberUnrevoked && mayOwn(req, m.revoking):
		return false
	}
	g.release(&m.revoking)
	m.revokeSurplus()
	if len(m.revoking) > 0 && mayOwn(req, m.revoking) {
		m.awaitRevocation()
		m.expiry.Reset(g.timeLeft(m))
		g.writeAssignment(m)
		return true
	}
	g.release(&m.revoking)
	moved = g.advance(m, req.MemberEpoch)
	if moved {
		g.writeAssignment(m)
	}
	return moved
}

// mayOwn reports whether the sender of a heartbeat may still read one of some partitions. It may if it doesn't say.
func mayOwn(req *kmsg.ConsumerGroupHeartbeatRequest, h holding) bool {
	return req.Topics == nil || claimsAny(req.Topics, h.has)
}

// revokeSurplus moves the partitions that aren't in the target from assigned to revoking.
func (m *member) revokeSurplus() {
	maps.DeleteFunc(m.assigned, func(p assignor.Partition, epoch int32) bool {
		_, stays := slices.BinarySearchFunc(m.target, p, assignor.Compare)
		if !stays {
			m.revoking[p] = epoch
		}
		return !stays
	})
	if len(m.revoking) > 0 {
		m.assigned = maps.Collect(maps.All(m.assigned)) // a map never shrinks
	}
}

func (m *member) awaitRevocation() {
	m.state = coordinator.MemberUnrevoked
	m.revokeBy = time.Now().Add(time.Duration(m.rebalanceTimeoutMillis) * time.Millisecond)
}

// advance gives a member the target's epoch and the free partitions of its target, and reports whether that has changed
// anything. known is the epoch that the member has sent.
func (g *Group) advance(m *member, known int32) (moved bool) {
	if m.epoch != g.assignmentEpoch {
		m.previousEpoch = known
		m.epoch = g.assignmentEpoch
		moved = true
	}
	for _, p := range m.target {
		if !g.owned[p] {
			g.owned[p] = true
			m.assigned[p] = m.epoch
			moved = true
		}
	}
	before := m.state
	m.state = coordinator.MemberStable
	if len(m.assigned) < len(m.target) {
		m.state = coordinator.MemberUnreleased
	}
	return moved || m.state != before
}

// release empties a holding, so that other members can get its partitions.
// Maps never shrink, so it makes new ones: the room counts only the present partitions.
func (g *Group) release(h *holding) {
	if len(*h) == 0 {
		return
	}
	for p := range *h {
		delete(g.owned, p)
	}
	g.released += len(*h)
	*h = holding{}
	if g.released > len(g.owned) {
		g.owned = maps.Collect(maps.All(g.owned))
		g.released = 0
	}
}

func (g *Group) writeAssignment(m *member) {
	g.write(g.records.Assignment(m.id, coordinator.ConsumerAssignment{
		Epoch:         m.epoch,
		PreviousEpoch: m.previousEpoch,
		State:         m.state,
		Assigned:      m.assigned.topics(),
		Revoking:      m.revoking.topics(),
	}))
}
