package consumer

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/serve/group/room"
)

type member struct {
	details
	// instanceID is empty unless the member is static.
	instanceID string

	// previousEpoch is the epoch that the member still has if it has missed the answer with the present one.
	epoch, previousEpoch int32
	state                int8
	// target is sorted.
	target []assignor.Partition
	// assigned has what the member may read, and revoking what it must give up.
	assigned, revoking holding

	seen time.Time
	// revokeBy counts only while the member must give up partitions.
	revokeBy time.Time
	expiry   *time.Timer

	seat *room.Seat
	// charged is the size of the seat.
	charged int64
}

// newMember returns a member that isn't in the group yet.
func newMember(instanceID string) *member {
	return &member{instanceID: instanceID, assigned: holding{}, revoking: holding{}, seen: time.Now()}
}

// hasEpoch reports whether a heartbeat has an epoch that the member can have. That may be the previous one, unless the
// sender claims partitions that have gone to others.
func (m *member) hasEpoch(req *kmsg.ConsumerGroupHeartbeatRequest) bool {
	if req.MemberEpoch == m.epoch {
		return true
	}
	foreign := func(p assignor.Partition) bool { return !m.assigned.has(p) && !m.revoking.has(p) }
	return m.epoch != away && req.MemberEpoch == m.previousEpoch && !claimsAny(req.Topics, foreign)
}

// About how much memory a member takes without its strings, and a partition in a target or a holding.
const memberBytes, partitionBytes = 1 << 10, 64

// sizeOf returns about how much memory a member takes, with its share of its subscription. The names of its topics count
// in full, because its record and its description repeat them.
func (g *Group) sizeOf(m *member) int64 {
	const keys = 3 // the journal keeps those of its records
	texts := (1+keys)*(len(g.name)+len(m.id)) + len(m.instanceID) + len(m.clientID) + len(m.rackID) + len(m.subscription.key)
	partitions := len(m.target) + len(m.assigned) + len(m.revoking)
	return int64(memberBytes + texts + partitionBytes*partitions + m.subscription.share())
}

// charge accounts the member's memory to a client, and returns false if there isn't enough.
func (m *member) charge(client Client, size int64) bool {
	if size == m.charged {
		m.seat.Touch(client.Holder)
		return true
	}
	if !m.seat.Resize(client.Holder, size) {
		return false
	}
	m.charged = size
	return true
}

func (g *Group) newSeat(m *member) *room.Seat {
	return g.Room.NewSeat(func() {
		g.whileMember(m, func() { g.remove(m, "other clients need its memory") })
	})
}

// whileMember locks the group and makes a change, unless the member has gone.
func (g *Group) whileMember(m *member, change func()) {
	g.locked(func() {
		if g.members[m.id] == m {
			change()
			g.save()
		}
	})
}

// watch removes a member once it is silent for too long, or keeps partitions for too long. A heartbeat needn't touch the timer.
func (g *Group) watch(m *member) {
	m.expiry = time.AfterFunc(g.timeLeft(m), func() {
		g.whileMember(m, func() {
			left := g.timeLeft(m)
			switch {
			case left > 0:
				m.expiry.Reset(left)
			case time.Since(m.seen) >= g.SessionTimeout:
				g.remove(m, "its session has timed out")
			default:
				g.remove(m, "it hasn't given up its partitions in time")
			}
		})
	})
}

func (g *Group) timeLeft(m *member) time.Duration {
	left := g.SessionTimeout - time.Since(m.seen)
	if m.state == coordinator.MemberUnrevoked {
		return min(left, time.Until(m.revokeBy))
	}
	return left
}

// keepPlace keeps the partitions of a static member that has left, until its session ends.
func (g *Group) keepPlace(m *member) {
	g.release(&m.revoking)
	for p := range m.assigned {
		m.assigned[p] = 0 // the next process may commit them with any epoch that it gets
	}
	m.epoch = away
	m.state = coordinator.MemberStable
	m.seen = time.Now()
	g.writeAssignment(m)
}

func (g *Group) remove(m *member, reason string) {
	m.expiry.Stop()
	m.seat.Free()
	g.release(&m.assigned)
	g.release(&m.revoking)
	delete(g.members, m.id)
	delete(g.static, m.instanceID)
	g.write(g.records.Removal(m.id)...)
	g.unsubscribe(m.subscription)
	g.raiseEpoch()
	g.Log.Info("member removed: "+reason, slog.String("group", g.name), slog.String("member", m.id))
}
