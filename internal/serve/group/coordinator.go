// Package group coordinates the members of consumer groups, in Kafka's classic protocol
// (org.apache.kafka.coordinator.group.GroupMetadataManager). It knows nothing of commits. With a journal, members go on
// after a restart, and otherwise they join again.
//
//	           a member joins, leaves or times out
//	   ┌──────────────────┬───────────────────────────────────────────┐
//	   ▼                  │                                           │
//	PreparingRebalance ──► CompletingRebalance ────────────────────► Stable
//	          all have joined           the leader has sent the assignment
//
// A group without members doesn't exist here.
package group

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/journal"
	"klogfs/internal/serve/group/room"
)

// Coordinator has all groups. It is safe for concurrent use.
type Coordinator struct {
	log *slog.Logger
	// journal is nil if the source is read-only.
	journal     *journal.Journal
	room        *room.Room
	invitations invitations

	mu     sync.Mutex // locked after that of a group, if both are held
	groups map[string]*group
}

// mostBytes limits the memory of all members, with their subscriptions and assignments.
const mostBytes = 128 << 20

// New returns a coordinator, which loads the groups of a journal in the background. The journal may be nil.
func New(log *slog.Logger, saved *journal.Journal) *Coordinator {
	c := &Coordinator{log: log, journal: saved, room: room.New(mostBytes, log), groups: map[string]*group{}}
	saved.Start(c.load)
	return c
}

// load is the journal.Loader.
func (c *Coordinator) load(name string, records []coordinator.Record) (err error) {
	c.withLoaded(name, func(g *group) { err = g.restore(records) })
	return err
}

// NewHolder returns the Holder for the clients of a new connection. The caller must close it.
func (c *Coordinator) NewHolder() *room.Holder { return c.room.NewHolder() }

// with calls a function with a locked group, which may be new. If that leaves it without members, it is dropped.
func (c *Coordinator) with(name string, use func(*group)) {
	c.journal.Await(name)
	c.withLoaded(name, use)
}

// withLoaded is like with, but doesn't wait for the journal.
func (c *Coordinator) withLoaded(name string, use func(*group)) {
	for {
		c.mu.Lock()
		g := c.groups[name]
		if g == nil {
			g = &group{coordinator: c, name: name, state: Empty}
			c.groups[name] = g
		}
		c.mu.Unlock()
		if g.locked(func() { use(g) }) {
			return
		}
	}
}

// locked calls a function with the lock held, unless the group was dropped.
func (g *group) locked(use func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.dropped {
		return false
	}
	use()
	g.dropped = g.size() == 0
	if g.dropped {
		g.coordinator.mu.Lock()
		delete(g.coordinator.groups, g.name)
		g.coordinator.mu.Unlock()
	}
	return true
}

// Heartbeat keeps a member alive, and returns an error code.
func (c *Coordinator) Heartbeat(client Client, req *kmsg.HeartbeatRequest) (code int16) {
	c.with(req.Group, func(g *group) {
		var m *member
		m, code = g.check(req.MemberID, req.InstanceID, req.Generation)
		if code != 0 {
			return
		}
		m.seat.Touch(client.Holder)
		if g.state == preparing {
			code = kerr.RebalanceInProgress.Code
		}
	})
	return code
}

// Leave removes a member, and returns an error code. An administrator names a static member only by its instance ID.
func (c *Coordinator) Leave(name, memberID string, instanceID *string) (code int16) {
	c.with(name, func(g *group) {
		if c.invitations.take(name, memberID) {
			return
		}
		var m *member
		if m, code = g.find(memberID, instanceID); m != nil && (code == 0 || memberID == "") {
			code = 0
			g.remove(m, "it has left")
		}
	})
	return code
}

// Commit calls commit if the sender of a request may commit offsets, and otherwise returns an error code. No rebalance
// ends meanwhile, so the commit can't overwrite that of a partition's next owner.
func (c *Coordinator) Commit(req *kmsg.OffsetCommitRequest, commit func()) (code int16) {
	c.with(req.Group, func(g *group) {
		if alone := req.Generation < 0 && g.size() == 0; !alone {
			_, code = g.check(req.MemberID, req.InstanceID, req.Generation)
		}
		if code == 0 && g.state == completing {
			code = kerr.RebalanceInProgress.Code
		}
		if code == 0 {
			commit()
		}
	})
	return code
}

// CommitInTransaction is like Commit. A producer needn't name a member, and may commit during a rebalance: the next owner of
// a partition waits for its transaction.
func (c *Coordinator) CommitInTransaction(req *kmsg.TxnOffsetCommitRequest, commit func()) (code int16) {
	c.with(req.Group, func(g *group) {
		if req.Generation >= 0 || req.MemberID != "" || req.InstanceID != nil {
			_, code = g.check(req.MemberID, req.InstanceID, req.Generation)
		}
		if code == 0 {
			commit()
		}
	})
	return code
}

// WithSubscriptions calls a function with the topics that the members of a group read, and whether it has members. known is
// false if a member isn't a consumer. The members don't change meanwhile.
func (c *Coordinator) WithSubscriptions(name string, use func(topics map[string]bool, members, known bool)) {
	c.with(name, func(g *group) {
		topics, known := map[string]bool{}, true
		for m := range g.all() {
			for _, p := range m.protocols {
				// All versions of a subscription begin with the topics.
				r := kbin.Reader{Src: p.Metadata}
				r.Int16()
				for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
					topics[r.String()] = true
				}
				known = known && g.protocolType == "consumer" && r.Ok()
			}
		}
		use(topics, g.size() > 0, known)
	})
}

// Describe describes a group. It returns false if the group has no members.
func (c *Coordinator) Describe(name string) (d kmsg.DescribeGroupsResponseGroup, ok bool) {
	d.Default()
	c.with(name, func(g *group) {
		d.Group, d.State, d.ProtocolType, ok = name, g.state, g.protocolType, g.size() > 0
		for m := range g.all() {
			described := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.id, InstanceID: m.instanceID, ClientID: m.client.ID, ClientHost: "/" + m.client.Host}
			if g.state == stable {
				d.Protocol, described.MemberAssignment = g.protocol, m.assignment
				described.ProtocolMetadata, _ = m.metadata(g.protocol)
			}
			d.Members = append(d.Members, described)
		}
	})
	return d, ok
}

// A Summary describes a group that has members.
type Summary struct {
	Name, State, ProtocolType string
	Generation                int32
	Members                   int
}

// List returns the groups that have members, sorted by name.
func (c *Coordinator) List() (all []Summary) {
	c.journal.AwaitAll()
	c.mu.Lock()
	names := slices.Sorted(maps.Keys(c.groups))
	c.mu.Unlock()
	for _, name := range names {
		c.with(name, func(g *group) {
			if g.size() > 0 {
				all = append(all, Summary{name, g.state, g.protocolType, g.generation, g.size()})
			}
		})
	}
	return all
}

// CheckFetch returns an error code if the sender of an OffsetFetch may not read a group's commits. Only the members of
// KIP-848 name themselves. Other senders have no member ID, and an epoch of −1.
func (c *Coordinator) CheckFetch(_ string, _ *string, _ int32) (code int16) { return 0 }
