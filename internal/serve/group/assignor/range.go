package assignor

import (
	"cmp"
	"slices"
)

// Range gives each subscriber of a topic one range of its partitions. If topics have the same subscribers and equally many
// partitions, a member gets the same numbers of each, so that it can join their records.
func Range(members []Member) [][]Partition {
	waiting := map[TopicID]int32{} // the subscribers that have no range yet
	for _, m := range members {
		for topic := range m.Subscription.Partitions {
			waiting[topic]++
		}
	}
	next := map[TopicID]int32{}
	result := make([][]Partition, len(members))
	for _, i := range rangeOrder(members) {
		for topic, count := range members[i].Subscription.Partitions {
			first := next[topic]
			share := (count - first + waiting[topic] - 1) / waiting[topic] // rounded up
			for n := range share {
				result[i] = append(result[i], Partition{topic, first + n})
			}
			next[topic] += share
			waiting[topic]--
		}
		slices.SortFunc(result[i], Compare)
	}
	return result
}

// rangeOrder returns the indexes of the members in the order of their ranges. Static members come first, by instance ID.
// So they keep their ranges when they start again with another member ID.
func rangeOrder(members []Member) []int {
	var static, dynamic []int
	for i, m := range members {
		if m.InstanceID != "" {
			static = append(static, i)
		} else {
			dynamic = append(dynamic, i)
		}
	}
	slices.SortFunc(static, func(a, b int) int { return cmp.Compare(members[a].InstanceID, members[b].InstanceID) })
	slices.SortFunc(dynamic, func(a, b int) int { return cmp.Compare(members[a].ID, members[b].ID) })
	return append(static, dynamic...)
}
