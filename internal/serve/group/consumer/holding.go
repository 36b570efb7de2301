package consumer

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
)

// A holding has partitions of a member, each with the member epoch at which it was assigned.
type holding map[assignor.Partition]int32

// holdingOf is the inverse of topics. epoch is for the partitions that have none.
func holdingOf(topics []coordinator.ConsumerTopic, epoch int32) holding {
	h := holding{}
	for _, t := range topics {
		for i, number := range t.Partitions {
			p := assignor.Partition{Topic: t.ID, Number: number}
			h[p] = epoch
			if t.Epochs != nil {
				h[p] = t.Epochs[i]
			}
		}
	}
	return h
}

func (h holding) has(p assignor.Partition) bool {
	_, ok := h[p]
	return ok
}

func (h holding) sorted() []assignor.Partition {
	return slices.SortedFunc(maps.Keys(h), assignor.Compare)
}

// topics returns the holding for a record.
func (h holding) topics() []coordinator.ConsumerTopic {
	topics := topicsOf(h.sorted())
	for i, t := range topics {
		for _, number := range t.Partitions {
			topics[i].Epochs = append(topics[i].Epochs, h[assignor.Partition{Topic: t.ID, Number: number}])
		}
	}
	return topics
}

// response returns the holding for the answer to a heartbeat.
func (h holding) response() *kmsg.ConsumerGroupHeartbeatResponseAssignment {
	a := &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
	for _, t := range topicsOf(h.sorted()) {
		a.Topics = append(a.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.ID, Partitions: t.Partitions})
	}
	return a
}

// topicsOf divides sorted partitions by topic.
func topicsOf(partitions []assignor.Partition) (topics []coordinator.ConsumerTopic) {
	for i, p := range partitions {
		if i == 0 || p.Topic != partitions[i-1].Topic {
			topics = append(topics, coordinator.ConsumerTopic{ID: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Number)
	}
	return topics
}

// claimsAny reports whether the partitions in a heartbeat include a selected one.
func claimsAny(claimed []kmsg.ConsumerGroupHeartbeatRequestTopic, selected func(assignor.Partition) bool) bool {
	for _, t := range claimed {
		for _, number := range t.Partitions {
			if selected(assignor.Partition{Topic: t.TopicID, Number: number}) {
				return true
			}
		}
	}
	return false
}
