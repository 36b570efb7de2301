// Package assignor divides partitions among the members of a consumer group, by the rules of Kafka's assignors "uniform"
// and "range" (org.apache.kafka.coordinator.group.assignor). The same members always get the same result.
package assignor

import (
	"bytes"
	"cmp"
)

// A TopicID identifies a topic. A topic that is deleted and created again gets another one.
type TopicID = [16]byte

// A Partition is a partition of a topic.
type Partition struct {
	Topic  TopicID
	Number int32
}

// Compare orders partitions by topic, and then by number.
func Compare(a, b Partition) int {
	return cmp.Or(compareTopics(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

func compareTopics(a, b TopicID) int { return bytes.Compare(a[:], b[:]) }

// A Subscription has the topics that a member reads. Members with the same topics should share one, which saves time.
type Subscription struct {
	// Partitions has the number of partitions of each topic.
	Partitions map[TopicID]int32
}

// A Member is a member of a group.
type Member struct {
	ID string
	// InstanceID is empty unless the member is static.
	InstanceID   string
	Subscription *Subscription
	// Previous is the member's part of the last result. Its partitions need not exist anymore.
	Previous []Partition
}

// An Assignor gives each partition of the subscribed topics to one subscriber. The result has an element for each member,
// which is sorted by Compare.
type Assignor func(members []Member) [][]Partition

// ByName has the assignors by the names that clients give as group.remote.assignor.
var ByName = map[string]Assignor{"uniform": Uniform, "range": Range}
