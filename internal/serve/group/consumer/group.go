// Package consumer coordinates one group in the protocol of KIP-848 (org.apache.kafka.coordinator.group.modern.consumer).
//
// The group's epoch grows whenever its members, their subscriptions or their topics change. An assignor then computes a
// target for each member. Each member moves to its target at its own pace, with its heartbeats:
//
//	           it has given up partitions                  their last owners have given them up
//	unrevoked ───────────────────────────► unreleased ───────────────────────────────────────► stable
//	keeps its epoch                        has the target's epoch
//
// Each change is in the journal before a member learns about it.
package consumer

import (
	"log/slog"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/serve/group/room"
	"klogfs/internal/source"
)

// Settings are the server properties group.consumer.*.
type Settings struct {
	SessionTimeout, HeartbeatInterval time.Duration
	// Assignors has keys of assignor.ByName. The first is the default.
	Assignors []string
}

// A Journal saves the records of groups. The methods are those of a journal.Journal.
type Journal interface {
	Write(group string, records ...coordinator.Record)
	Retire(group string, remains ...coordinator.Record)
}

// Shared is what all groups of a server use.
type Shared struct {
	Settings
	// Catalog returns the topics. It should return the same pointer as long as they don't change.
	Catalog func() *source.Catalog
	Journal Journal
	Room    *room.Room
	Log     *slog.Logger
}

// A Group is a consumer group. Its methods need a lock that the caller has. Once it has no members, the caller must drop it.
type Group struct {
	*Shared
	name    string
	records coordinator.ConsumerRecords
	// locked calls a function with that lock held. Timers use it.
	locked func(func())

	// The targets are outdated while assignmentEpoch is below epoch.
	epoch, assignmentEpoch int32
	// nextAssignment is the earliest time to compute the targets again.
	nextAssignment time.Time
	// lastJoin is when the newest member came.
	lastJoin time.Time

	members map[string]*member
	static  map[string]*member // by instance ID
	// owned has the partitions that members have, or haven't given up yet.
	owned map[assignor.Partition]bool
	// released counts the partitions that were deleted from that map.
	released int

	subscriptions map[string]*subscription
	patterns      map[string]*pattern
	// resolved is the catalog in which the subscriptions' topics were last looked up.
	resolved weak.Pointer[source.Catalog]

	// unsaved has the records of the change that is in progress. saved is set if the journal has members of the group.
	unsaved []coordinator.Record
	saved   bool
}

// New returns a group without members. epoch is the last one that a group of this name had, or 0.
func New(shared *Shared, name string, epoch int32, locked func(func())) *Group {
	return &Group{
		Shared:        shared,
		name:          name,
		records:       coordinator.ConsumerRecords(name),
		locked:        locked,
		epoch:         max(epoch, 1), // as in Kafka, the first member gets epoch 2
		members:       map[string]*member{},
		static:        map[string]*member{},
		owned:         map[assignor.Partition]bool{},
		subscriptions: map[string]*subscription{},
		patterns:      map[string]*pattern{},
	}
}

// Size returns the number of members.
func (g *Group) Size() int { return len(g.members) }

// Epoch returns the group's epoch.
func (g *Group) Epoch() int32 { return g.epoch }

// Remove removes a member for an administrator, who may name a static member only by its instance ID. It returns an error code.
func (g *Group) Remove(memberID string, instanceID *string) int16 {
	defer g.save()
	if instanceID != nil && memberID == "" && g.static[*instanceID] != nil {
		memberID = g.static[*instanceID].id
	}
	m, refused := g.find(memberID, instanceID)
	if refused != nil {
		return refused.code.Code
	}
	g.remove(m, "an administrator has removed it")
	return 0
}

// find returns the member that a request names.
func (g *Group) find(id string, instanceID *string) (*member, *refusal) {
	m := g.members[id]
	if instanceID != nil {
		m = g.static[*instanceID]
	}
	switch {
	case m == nil:
		return nil, errUnknownMember
	case m.id != id:
		return nil, &refusal{kerr.FencedInstanceID, "another member has taken over this group.instance.id: give each consumer its own"}
	}
	return m, nil
}

// raiseEpoch marks the targets as outdated.
func (g *Group) raiseEpoch() {
	g.epoch++
	g.write(g.records.Epoch(g.epoch))
}

func (g *Group) write(records ...coordinator.Record) { g.unsaved = append(g.unsaved, records...) }

// save ends a change.
func (g *Group) save() {
	switch {
	case len(g.unsaved) == 0:
	case len(g.members) > 0:
		g.Journal.Write(g.name, g.unsaved...)
		g.saved = true
	case g.saved:
		g.Journal.Retire(g.name, g.records.Epoch(g.epoch))
	}
	g.unsaved = nil
}
