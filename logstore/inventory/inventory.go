// Package inventory tells which topics some log directories have, and what they know about them. A broker's disk
// describes its topics in the metadata log, and a store or a mirror in its marker file. Other topics have only their logs.
package inventory

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// Contents is what was read from log directories.
type Contents struct {
	// Cluster is the content of the metadata log, or nil. See IsCurrentMetadata.
	Cluster *metalog.Image
	// Recorded has the topics of the marker files.
	Recorded map[string]layout.Topic
	Replicas []Replica
}

// Replica is the log of a partition on one disk.
type Replica struct {
	Log *partition.Log
	// TopicID is empty if the disk doesn't tell it.
	TopicID string
}

// IsCurrentMetadata reports whether a log is a metadata log that describes its disk. An adopted store has an outdated one.
func IsCurrentMetadata(log *partition.Log) bool {
	return log.TopicPartition() == naming.TopicPartition{Topic: layout.MetadataTopic} && !log.Dir.Marked()
}

// Origin tells where the description of a topic is from.
type Origin int

// The origins. Later ones take precedence.
const (
	// FromLogs means that the configuration and the number of partitions are guesses.
	FromLogs Origin = iota
	FromMarker
	FromMetadata
)

// Topic describes a topic.
type Topic struct {
	Name   string
	Origin Origin
	// ID is the topic ID of the description, and LogID that of the logs. They differ if the logs are of another topic
	// with this name. Both may be empty.
	ID, LogID string
	// Partitions includes those that are on other disks. ReplicationFactor is 0 if it is unknown.
	Partitions        int32
	ReplicationFactor int
	// Config has the keys that were set for the topic. It is a copy, and never nil.
	Config map[string]string
	// Foreign is set unless klogfs has created the topic.
	Foreign bool
	// Logs has the replicas of each partition.
	Logs map[int32][]*partition.Log
	// Strays has the numbers in Logs that are too high to be partitions, as in orders-20261217.
	Strays []int32
	// HasNamesakes is set if logs with other topic IDs were left out. A broker that was down may still have a topic that
	// was deleted and created again.
	HasNamesakes bool
}

// MostMissing limits the partitions without a log that a topic gets because of a directory with a high number.
const MostMissing = 10_000

// Inventory has the topics of log directories.
type Inventory struct {
	// Topics are by name. The metadata log is not a topic.
	Topics map[string]*Topic
	// Invalid has an error for each topic of the metadata log that was left out because of its name.
	Invalid []error
}

// Take makes an inventory. It changes nothing, and the logs needn't be open.
func Take(c Contents) *Inventory {
	v := &Inventory{Topics: map[string]*Topic{}}
	onDisk := byName(c.Replicas)
	for name, r := range c.Recorded {
		if !r.Deleting && (r.Partitions > 0 || onDisk[name] != nil) {
			v.Topics[name] = &Topic{Name: name, Origin: FromMarker, ID: r.ID, Partitions: r.Partitions, Config: clone(r.Config), Foreign: r.Adopted || r.Partitions == 0}
		}
	}
	if c.Cluster != nil {
		v.addCluster(c.Cluster)
	}
	for name, all := range onDisk {
		if v.Topics[name] == nil {
			v.Topics[name] = &Topic{Name: name, Config: map[string]string{}, Foreign: true}
		}
		v.Topics[name].addLogs(all)
	}
	delete(v.Topics, layout.MetadataTopic)
	return v
}

func clone(config map[string]string) map[string]string {
	copied := make(map[string]string, len(config))
	maps.Copy(copied, config)
	return copied
}

func (v *Inventory) addCluster(cluster *metalog.Image) {
	for id, t := range cluster.Topics {
		if err := layout.ValidateNewTopic(t.Name); err != nil {
			v.Invalid = append(v.Invalid, err)
		} else if t.Partitions > 0 {
			v.Topics[t.Name] = &Topic{
				Name: t.Name, Origin: FromMetadata, ID: id, Partitions: t.Partitions, ReplicationFactor: max(t.ReplicationFactor, 1),
				Config: clone(cluster.Configs[t.Name]), Foreign: true,
			}
		}
	}
}

// addLogs adds the logs, and what only they tell.
func (t *Topic) addLogs(all namesakes) {
	t.chooseLogs(all)
	t.ID = cmp.Or(t.ID, t.LogID)
	most := int64(max(int(t.Partitions), len(t.Logs))) + MostMissing
	for _, number := range slices.Sorted(maps.Keys(t.Logs)) {
		if int64(number) < most {
			t.Partitions = max(t.Partitions, number+1)
		} else {
			t.Strays = append(t.Strays, number)
		}
	}
	// Without this key, retention would delete the oldest keys of a copy.
	if t.Origin == FromLogs && t.SeemsCompacted() || t.HasState() && t.Config["cleanup.policy"] == "" {
		t.Config["cleanup.policy"] = "compact"
	}
}

// Missing returns the numbers of the partitions without a log. It limits them, because a damaged metadata log may have any number.
func (t *Topic) Missing() (numbers []int32) {
	for number := range min(t.Partitions, int32(len(t.Logs)+MostMissing)) {
		if t.Logs[number] == nil {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// SeemsCompacted reports whether Kafka always compacts the topic, or a cleaner has worked on it.
func (t *Topic) SeemsCompacted() bool {
	for _, replicas := range t.Logs {
		if slices.ContainsFunc(replicas, (*partition.Log).EverCleaned) {
			return true
		}
	}
	return t.HasState()
}

// HasState reports whether the topic has the state of a coordinator, which retention must never delete.
func (t *Topic) HasState() bool {
	return t.Name == naming.GroupsTopic || t.Name == naming.TransactionsTopic
}

// namesakes has the logs of the topics with one name, by topic ID.
type namesakes map[string][]*partition.Log

func byName(replicas []Replica) map[string]namesakes {
	topics := map[string]namesakes{}
	for _, r := range replicas {
		name := r.Log.TopicPartition().Topic
		if topics[name] == nil {
			topics[name] = namesakes{}
		}
		topics[name][r.TopicID] = append(topics[name][r.TopicID], r.Log)
	}
	return topics
}

// chooseLogs takes the logs that have the ID of the description, or else those that were written last.
func (t *Topic) chooseLogs(all namesakes) {
	chosen := slices.Sorted(maps.Keys(all))
	ids := slices.DeleteFunc(slices.Clone(chosen), func(id string) bool { return id == "" })
	t.LogID = cmp.Or(ids...)
	t.HasNamesakes = len(ids) > 1
	if t.HasNamesakes {
		t.LogID = t.ID
		if !slices.Contains(ids, t.ID) {
			t.LogID = slices.MaxFunc(ids, func(a, b string) int { return lastWrite(all[a]).Compare(lastWrite(all[b])) })
		}
		chosen = []string{t.LogID}
	}
	t.Logs = map[int32][]*partition.Log{}
	for _, id := range chosen {
		for _, log := range all[id] {
			number := log.TopicPartition().Partition
			t.Logs[number] = append(t.Logs[number], log)
		}
	}
}

func lastWrite(logs []*partition.Log) (last time.Time) {
	for _, log := range logs {
		if t := log.ModTime(); t.After(last) {
			last = t
		}
	}
	return last
}
