package mirror

import (
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
)

// initialPartitions returns the partitions in the first metadata of a run whose copy has yet to begin: the mirror is new,
// no run has got as far as them, or they weren't selected. Other empty logs were created since the last complete run.
func initialPartitions(last *status.Status, meta cluster.Metadata) map[naming.TopicPartition]bool {
	initial := map[naming.TopicPartition]bool{}
	wasComplete := !last.UpToDateAt(last.Updated).IsZero()
	for name, t := range meta.Topics {
		if wasComplete && (last.Selection == nil || last.Follows(name)) {
			continue
		}
		for number := range int32(len(t.Leaders)) {
			tp := naming.TopicPartition{Topic: name, Partition: number}
			p, known := last.Partitions[tp.String()]
			initial[tp] = !known || p.HighWatermark < 0
		}
	}
	return initial
}

// MissedTopics returns the topics of which this run has missed records, except those that are purged routinely.
func (m *Mirror) MissedTopics() (topics []string) {
	for key := range m.missedTopics.Range {
		if name := key.(string); !backup.IsPurgedRoutinely(name) {
			topics = append(topics, name)
		}
	}
	return topics
}
