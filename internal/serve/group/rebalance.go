package group

import (
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	kip848 "klogfs/internal/serve/group/consumer"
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
	roster
	// unsaved counts the members that were removed or replaced since the group was saved.
	unsaved int
	// interrupted is set during a rebalance that was loaded. Its members may not have learned its generation.
	interrupted bool
	// deadline ends the states of a rebalance. It is nil in the others, and after a rebalance that nobody has joined in time.
	deadline *time.Timer
	// consumers is nil unless the group has members of KIP-848. Then it has no classic ones.
	consumers *kip848.Group
}

// enter changes the state. timedOut is called if the group still is in it after the longest rebalance timeout.
func (g *group) enter(state string, timedOut func()) {
	if g.deadline != nil {
		g.deadline.Stop()
	}
	g.state = state
	g.deadline = nil
	if timedOut == nil {
		return
	}
	var longest time.Duration
	for m := range g.all() {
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
	switch {
	case g.size() == 0:
		g.retire()
	case g.joining == g.size():
		g.nextGeneration()
	case g.state == preparing && g.deadline != nil:
		g.saveRemovals()
	default:
		g.prepare()
	}
}

// prepare begins to wait for the members to join.
func (g *group) prepare() {
	g.enter(preparing, g.joinTimedOut)
	g.save()
	for m := range g.all() {
		if m.syncing != nil {
			g.refuse(m, kerr.RebalanceInProgress)
		}
	}
}

// joinTimedOut goes on without the members that haven't joined. Static ones keep their place until their sessions end.
func (g *group) joinTimedOut() {
	for m := range g.all() {
		if m.joining == nil && m.instanceID == nil {
			g.forget(m, "it hasn't joined the rebalance in time")
		}
	}
	switch {
	case g.size() == 0:
		g.retire()
	case g.joining > 0:
		g.nextGeneration()
	default:
		g.enter(preparing, nil) // the time begins anew with the next change
		if g.unsaved > 0 {
			g.save()
		}
	}
}

// syncTimedOut begins another rebalance, without the members that haven't sent SyncGroup.
func (g *group) syncTimedOut() {
	for m := range g.all() {
		if !m.synced {
			g.forget(m, "it hasn't asked for its assignment in time")
		}
	}
	g.rebalance()
}

func (g *group) nextGeneration() {
	g.generation++
	g.interrupted = false
	g.protocol = g.chooseProtocol()
	g.leader = g.chooseLeader()
	g.enter(completing, g.syncTimedOut)
	for m := range g.all() {
		m.admitted = true
		m.synced = false
	}
	if g.generation > 1 { // a new group has nothing to lose, and needn't wait until __consumer_offsets is created
		g.save()
	}
	for m := range g.all() {
		if m.joining != nil {
			g.answerJoin(m, g.joined(m))
		}
	}
}

// chooseLeader returns the last leader if it has joined, and otherwise the oldest member that has.
func (g *group) chooseLeader() string {
	last := g.byID[g.leader]
	if last != nil && last.joining != nil {
		return last.id
	}
	for m := range g.all() {
		if m.joining != nil {
			return m.id
		}
	}
	return ""
}

// chooseProtocol returns the protocol that most members prefer, of those that all have.
func (g *group) chooseProtocol() (chosen string) {
	votes := map[string]int{}
	most := 0
	for m := range g.all() {
		for _, p := range m.protocols {
			if !g.allHave(p.Name, nil) {
				continue
			}
			votes[p.Name]++
			if votes[p.Name] > most {
				chosen = p.Name
				most = votes[p.Name]
			}
			break
		}
	}
	return chosen
}

func (g *group) remove(m *member, reason string) {
	g.forget(m, reason)
	g.rebalance()
}

// forget removes a member. The caller must start a rebalance.
func (g *group) forget(m *member, reason string) {
	g.refuse(m, kerr.UnknownMemberID)
	g.drop(m)
	m.expiry.Stop()
	m.seat.Free()
	if m.admitted {
		g.unsaved++
	}
	g.coordinator.log.Info("member removed: "+reason, slog.String("group", g.name), slog.String("member", m.id))
}
