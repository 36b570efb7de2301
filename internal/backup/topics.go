package backup

import (
	"slices"
	"strings"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

const (
	// MadeUpPrefix begins the IDs that a mirror gives to topics that have none in the cluster.
	MadeUpPrefix = "noTopcID"
	// PolledPrefix begins the ID of a __consumer_offsets that a mirror has written itself.
	PolledPrefix = "polledGr"
	// HistorySetting is the setting of such a topic that keeps the history of the offsets. The cluster's topic doesn't have it.
	HistorySetting = "min.compaction.lag.ms"
)

// IsMadeUp reports whether a mirror has given an ID to a topic that has none in the cluster.
func IsMadeUp(topicID string) bool { return strings.HasPrefix(topicID, MadeUpPrefix) }

// IsPolled reports whether a mirror has written the __consumer_offsets with an ID itself. The ID in a cluster that was restored
// from a mirror has PolledPrefix, too, but the copy of that topic is an ordinary one.
func IsPolled(topicID, idInCluster string) bool {
	return strings.HasPrefix(topicID, PolledPrefix) && topicID != idInCluster
}

// IsPurgedRoutinely reports whether Kafka or Kafka Streams deletes the records of a topic as soon as it is done with them.
// A good backup may have missed some.
func IsPurgedRoutinely(topic string) bool {
	return coordinator.IsStateTopic(topic) || naming.IsRepartitionTopic(topic)
}

// DescribesOthers reports whether a topic has the groups or the settings of other topics.
func DescribesOthers(topic string) bool {
	return topic == naming.GroupsTopic || topic == layout.MetadataTopic
}

// Unmatched returns the patterns of a status.Selection that match none of some topics.
func Unmatched(patterns, topics []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(pattern string) bool {
		return slices.ContainsFunc(topics, status.Selection{Include: []string{pattern}}.Has)
	})
}
