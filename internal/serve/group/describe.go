package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of groups, by Kafka's names.
const (
	ClassicType  = "classic"
	ConsumerType = "consumer"
)

// consumerProtocol is the protocol type of consumers, in both types of groups.
const consumerProtocol = "consumer"

// A Summary describes a group.
type Summary struct {
	Name, Type, State, ProtocolType string
	// Generation is the group's epoch in KIP-848.
	Generation int32
	Members    int
}

// Summarize describes a group, which may have no members. Then it has the type of its last ones, if that is known.
func (c *Coordinator) Summarize(name string) (s Summary) {
	c.with(name, func(g *group) { s = g.summary() })
	return s
}

// ownSummary describes a group that has members, or has just lost them.
func (g *group) ownSummary() Summary {
	if g.consumers != nil {
		return Summary{g.name, ConsumerType, g.consumers.State(), consumerProtocol, g.consumers.Epoch(), g.consumers.Size()}
	}
	return Summary{g.name, ClassicType, g.state, g.protocolType, g.generation, g.size()}
}

func (g *group) summary() Summary {
	if g.hasMembers() {
		return g.ownSummary()
	}
	if s, kept := g.coordinator.Kept(g.name); kept {
		return s
	}
	epoch, wasConsumer := g.coordinator.retiredEpoch(g.name)
	if wasConsumer {
		return Summary{g.name, ConsumerType, Empty, consumerProtocol, epoch, 0}
	}
	return Summary{g.name, ClassicType, Empty, consumerProtocol, 0, 0}
}

// List returns the groups that have members or are kept, sorted by name.
func (c *Coordinator) List() (all []Summary) {
	c.journal.AwaitAll()
	c.mu.Lock()
	names := slices.Collect(maps.Keys(c.groups))
	names = slices.AppendSeq(names, maps.Keys(c.empty.byName))
	c.mu.Unlock()
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		c.withLoaded(name, func(g *group) {
			if _, kept := c.Kept(name); kept || g.hasMembers() {
				all = append(all, g.summary())
			}
		})
	}
	return all
}

// ListLoaded returns the groups that have members and are loaded, sorted by name. It doesn't wait for the recovery of the logs.
func (c *Coordinator) ListLoaded() (all []Summary) {
	c.mu.Lock()
	names := slices.Sorted(maps.Keys(c.groups))
	c.mu.Unlock()
	for _, name := range names {
		var s Summary
		c.withLoaded(name, func(g *group) { s = g.summary() })
		if s.Members > 0 {
			all = append(all, s)
		}
	}
	return all
}

// Describe describes a classic group, which may have no members. It returns false for a group of KIP-848.
func (c *Coordinator) Describe(name string) (d kmsg.DescribeGroupsResponseGroup, ok bool) {
	d.Default()
	c.with(name, func(g *group) {
		s := g.summary()
		ok = s.Type == ClassicType
		d.Group = name
		d.State = s.State
		d.ProtocolType = s.ProtocolType
		if g.state == stable {
			d.Protocol = g.protocol
		}
		for m := range g.all() {
			d.Members = append(d.Members, g.describe(m))
		}
	})
	return d, ok
}

func (g *group) describe(m *member) kmsg.DescribeGroupsResponseGroupMember {
	d := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.id, InstanceID: m.instanceID, ClientID: m.client.ID}
	d.ClientHost = "/" + m.client.Host
	if g.state == stable {
		d.MemberAssignment = m.assignment
		d.ProtocolMetadata, _ = m.metadata(g.protocol)
	}
	return d
}

// DescribeConsumers describes a group of KIP-848, which may have no members. It returns false for a classic group.
func (c *Coordinator) DescribeConsumers(name string) (d kmsg.ConsumerGroupDescribeResponseGroup, ok bool) {
	d.Default()
	c.with(name, func(g *group) {
		if g.consumers != nil {
			d = g.consumers.Describe()
			ok = true
			return
		}
		d.Group = name
		d.State = Empty
		d.AssignorName = c.shared.Assignors[0]
		d.Epoch, ok = c.retiredEpoch(name)
		d.AssignmentEpoch = d.Epoch
	})
	return d, ok
}

// WithSubscriptions calls a function with the topics that the members of a group read, and whether it has members. known is
// false if a member isn't a consumer. The members don't change meanwhile.
func (c *Coordinator) WithSubscriptions(name string, use func(topics map[string]bool, members, known bool)) {
	c.with(name, func(g *group) {
		if g.consumers != nil {
			use(g.consumers.Topics(), true, true)
			return
		}
		topics, known := g.subscriptions()
		use(topics, g.size() > 0, known)
	})
}

func (g *group) subscriptions() (topics map[string]bool, known bool) {
	topics = map[string]bool{}
	known = true
	for m := range g.all() {
		for _, p := range m.protocols {
			// All versions of a subscription begin with the topics.
			r := kbin.Reader{Src: p.Metadata}
			r.Int16()
			for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
				topics[r.String()] = true
			}
			known = known && g.protocolType == consumerProtocol && r.Ok()
		}
	}
	return topics, known
}
