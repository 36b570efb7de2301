package verdict

import (
	"maps"
	"slices"

	"klogfs/internal/backup"
	"klogfs/internal/source"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// selects reports whether the verdict is about a topic.
func (b *examined) selects(topic string) bool { return len(b.only) == 0 || b.only.Has(topic) }

// needs reports whether a restore of the selected topics reads a topic.
func (b *examined) needs(topic string) bool { return b.selects(topic) || backup.DescribesOthers(topic) }

// needsPartition is like needs, for a name such as orders-0.
func (b *examined) needsPartition(name string) bool {
	tp, err := layout.ParseTopicPartition(name)
	return err != nil || b.needs(tp.Topic)
}

// dropUnselected forgets the topics that the verdict isn't about, and the logs that it doesn't need.
func (b *examined) dropUnselected() {
	maps.DeleteFunc(b.topics, func(name string, _ *inventory.Topic) bool { return !b.selects(name) })
	b.logs = slices.DeleteFunc(slices.Clone(b.logs), func(log *partition.Log) bool { return !b.needs(log.TopicPartition().Topic) })
}

// countGroups counts the groups. If only some topics are selected, it counts the groups that read those.
func (b *examined) countGroups() (n int) {
	if len(b.only) == 0 {
		return len(b.groups)
	}
	for _, offsets := range b.groups {
		for tp := range offsets {
			if b.selects(tp.Topic) {
				n++
				break
			}
		}
	}
	return n
}

// judgeUnmatched adds a problem for each name or pattern about which the age of the backup says nothing.
func (b *examined) judgeUnmatched(v *Verdict) {
	names := b.topicNames()
	for _, pattern := range b.only {
		matched := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !source.Topics{pattern}.Has(name) })
		switch {
		case len(matched) == 0:
			v.incomplete("topic "+pattern, "unmatched", "the backup has no such topic")
		case !slices.ContainsFunc(matched, b.follows):
			v.incomplete("topic "+pattern, "unmatched", "the mirror no longer copies it: select it again with klogfs mirror --topic")
		}
	}
}
