// Package group coordinates the members of consumer groups (org.apache.kafka.coordinator.group.GroupMetadataManager). It
// knows nothing of commits. With a journal, members go on after a restart, and otherwise they join again.
//
// All members of a group have the same protocol. Package consumer has that of KIP-848, and this one the classic protocol:
//
//	           a member joins, leaves or times out
//	   ┌──────────────────┬───────────────────────────────────────────┐
//	   ▼                  │                                           │
//	PreparingRebalance ──► CompletingRebalance ────────────────────► Stable
//	          all have joined           the leader has sent the assignment
//
// Of a group without members, only a summary is kept, until it expires.
package group

import (
	"container/list"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	kip848 "klogfs/internal/serve/group/consumer"
	"klogfs/internal/serve/group/journal"
	"klogfs/internal/serve/group/room"
	"klogfs/internal/source"
	"klogfs/logstore/config"
)

// Coordinator has all groups. It is safe for concurrent use.
type Coordinator struct {
	log *slog.Logger
	// journal is nil if the source is read-only.
	journal     *journal.Journal
	room        *room.Room
	invitations invitations
	shared      kip848.Shared
	// leastSession and mostSession limit session.timeout.ms of classic members.
	leastSession, mostSession time.Duration

	mu     sync.Mutex // locked after that of a group, if both are held
	groups map[string]*group
	empty  emptyGroups
}

// mostBytes limits the memory of all members, with their subscriptions and assignments.
const mostBytes = 128 << 20

// New returns a coordinator, which loads the groups of a journal in the background. The journal may be nil.
func New(log *slog.Logger, saved *journal.Journal, p config.Server, topics func() *source.Catalog) *Coordinator {
	c := &Coordinator{log: log, journal: saved, room: room.New(mostBytes, log), groups: map[string]*group{}}
	c.empty = emptyGroups{lifetime: p.Duration(config.OffsetsRetentionCheck), byName: map[string]*list.Element{}}
	c.leastSession = p.Duration(config.GroupMinSessionTimeout)
	c.mostSession = p.Duration(config.GroupMaxSessionTimeout)
	c.shared = kip848.Shared{Catalog: topics, Journal: saved, Room: c.room, Log: log}
	c.shared.Settings = kip848.Settings{
		SessionTimeout:    p.Duration(config.ConsumerSessionTimeout),
		HeartbeatInterval: p.Duration(config.ConsumerHeartbeatInterval),
		Assignors:         usertext.SplitList(p.Get(config.ConsumerAssignors)),
	}
	saved.Start(c.load)
	return c
}

// load is the journal.Loader.
func (c *Coordinator) load(name string, records []coordinator.Record) (err error) {
	c.withLoaded(name, func(g *group) { err = g.load(records) })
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
	hadMembers := g.hasMembers()
	use()
	g.dropped = !g.hasMembers()
	switch {
	case hadMembers && g.dropped:
		g.coordinator.keep(g.ownSummary())
	case !hadMembers && !g.dropped:
		g.coordinator.Forget(g.name)
	}
	if g.dropped {
		g.coordinator.mu.Lock()
		delete(g.coordinator.groups, g.name)
		g.coordinator.mu.Unlock()
	}
	return true
}

func (g *group) hasMembers() bool {
	return g.size() > 0 || g.consumers != nil && g.consumers.Size() > 0
}

// Heartbeat keeps a member alive, and returns an error code.
func (c *Coordinator) Heartbeat(client Client, req *kmsg.HeartbeatRequest) (code int16) {
	if req.Group == "" {
		return kerr.InvalidGroupID.Code
	}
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
		if g.consumers != nil {
			code = g.consumers.Remove(memberID, instanceID)
			return
		}
		if c.invitations.take(name, memberID) {
			return
		}
		var m *member
		m, code = g.find(memberID, instanceID)
		if m != nil && (code == 0 || memberID == "") {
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
		switch {
		case g.consumers != nil:
			code = g.consumers.CheckCommit(req)
		case req.Generation >= 0 || g.size() > 0:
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
		switch {
		case g.consumers != nil:
			code = g.consumers.CheckTransactionalCommit(req)
		case req.Generation >= 0 || req.MemberID != "" || req.InstanceID != nil:
			_, code = g.check(req.MemberID, req.InstanceID, req.Generation)
		}
		if code == 0 {
			commit()
		}
	})
	return code
}
