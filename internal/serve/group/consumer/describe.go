package consumer

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/source"
)

// State returns the group's state by Kafka's name.
func (g *Group) State() string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case g.assignmentEpoch != g.epoch:
		return "Assigning"
	}
	for _, m := range g.members {
		if m.state != coordinator.MemberStable || m.epoch != g.epoch {
			return "Reconciling"
		}
	}
	return "Stable"
}

// Topics returns the topics that the members subscribe to.
func (g *Group) Topics() map[string]bool {
	defer g.save()
	g.followTopics()
	topics := map[string]bool{}
	for _, s := range g.subscriptions {
		for _, name := range s.topics() {
			topics[name] = true
		}
	}
	return topics
}

// Describe describes the group, and its members in the order of their IDs.
func (g *Group) Describe() kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = g.name
	d.State = g.State()
	d.Epoch = g.epoch
	d.AssignmentEpoch = g.assignmentEpoch
	d.AssignorName = g.assignorName()
	catalog := g.Catalog()
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		d.Members = append(d.Members, g.members[id].describe(catalog))
	}
	return d
}

func (m *member) describe(catalog *source.Catalog) kmsg.ConsumerGroupDescribeResponseGroupMember {
	const ofConsumerProtocol = 1
	return kmsg.ConsumerGroupDescribeResponseGroupMember{
		MemberID:             m.id,
		InstanceID:           optional(m.instanceID),
		RackID:               optional(m.rackID),
		MemberEpoch:          m.epoch,
		ClientID:             m.clientID,
		ClientHost:           "/" + m.clientHost,
		SubscribedTopics:     m.subscription.names,
		SubscribedTopicRegex: new(m.subscription.expression()),
		Assignment:           describePartitions(m.assigned.sorted(), catalog),
		TargetAssignment:     describePartitions(m.target, catalog),
		MemberType:           ofConsumerProtocol,
	}
}

// describePartitions leaves out the topics that were deleted.
func describePartitions(partitions []assignor.Partition, catalog *source.Catalog) (a kmsg.Assignment) {
	for _, t := range topicsOf(partitions) {
		if found := catalog.ByID[t.ID]; found != nil {
			topic := kmsg.AssignmentTopicPartition{TopicID: t.ID, Topic: found.Name, Partitions: t.Partitions}
			a.TopicPartitions = append(a.TopicPartitions, topic)
		}
	}
	return a
}
