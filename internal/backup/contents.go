package backup

import (
	"maps"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// Contents is what a backup has. A store lists its topics in its marker file, a mirror has more in its Description, and a
// broker has everything in its metadata log.
type Contents struct {
	*inventory.Inventory
	// Cluster is the content of a broker's metadata log, or nil. With a ClusterErr, it may lack some of that.
	Cluster    *metalog.Image
	ClusterErr error
	// LacksMarker is set if a mirror has lost layout.MarkerFile.
	LacksMarker bool

	mirror   *Mirror
	recorded map[string]layout.Topic
}

// ReadContents finds the topics of a backup. mirror is nil unless it is one. logs returns the logs of all its partitions. It is
// called last, so it may wait for somebody else to open them.
func ReadContents(store *logstore.Store, mirror *Mirror, logs func() []*partition.Log) (*Contents, error) {
	c := &Contents{mirror: mirror}
	recorded, err := readMarker(store)
	if layout.IgnoreMissing(err) != nil {
		return nil, err
	}
	c.recorded = recorded
	c.LacksMarker = mirror != nil && layout.IsGone(err)
	for _, log := range Logs(store) {
		if inventory.IsCurrentMetadata(log) {
			c.Cluster, c.ClusterErr = metalog.Read(log)
		}
	}
	c.Inventory = inventory.Take(inventory.Contents{Cluster: c.Cluster, Recorded: recorded, Replicas: replicas(store, logs(), recorded)})
	return c, nil
}

// Logs returns the logs of a store's partitions.
func Logs(store *logstore.Store) (logs []*partition.Log) {
	for _, p := range store.Partitions() {
		logs = append(logs, p.Log)
	}
	return logs
}

// readMarker returns the recorded topics. Their settings include what a store remembers for all topics.
func readMarker(store *logstore.Store) (map[string]layout.Topic, error) {
	file, err := store.RootFile(layout.MarkerFile)
	if err != nil {
		return nil, err
	}
	marker, err := layout.ParseStoreMetadata(file.Content)
	if err != nil {
		return nil, err
	}
	for name, record := range marker.Topics {
		if len(marker.Properties) > 0 && !coordinator.IsStateTopic(name) {
			record.Config = config.RememberedForTopic(marker.Properties, record.Config)
			marker.Topics[name] = record
		}
	}
	return marker.Topics, nil
}

// replicas returns some logs, except those of partitions whose creation isn't finished.
func replicas(store *logstore.Store, logs []*partition.Log, recorded map[string]layout.Topic) (all []inventory.Replica) {
	ids := map[string]string{}
	for _, t := range store.Topics() {
		ids[t.Name] = t.ID
	}
	for _, log := range logs {
		tp := log.TopicPartition()
		isUnfinished := tp.Partition >= recorded[tp.Topic].Partitions && log.Dir.Marked() && log.Empty()
		if !isUnfinished {
			all = append(all, inventory.Replica{Log: log, TopicID: ids[tp.Topic]})
		}
	}
	return all
}

// Settings returns the settings that the backup has saved for a topic. The result is a copy, and never nil.
func (c *Contents) Settings(t *inventory.Topic) map[string]string {
	settings := map[string]string{}
	if t.Origin == inventory.FromMetadata {
		const allBrokers = ""
		policy, isSet := c.Cluster.BrokerConfigs[allBrokers]["log.cleanup.policy"]
		if isSet && policy == "" { // with any other default, a restored topic would lose records
			settings["cleanup.policy"] = ""
		}
	}
	if t.Origin != inventory.FromLogs { // otherwise they are guesses
		maps.Copy(settings, t.Config)
	}
	if c.IsPolled(t) {
		delete(settings, HistorySetting) // a broker would have to load a week of commits at each start
	}
	// The marker file also has the values that the topic got from its brokers, but lacks keys that klogfs doesn't know.
	described, _ := c.Described(t)
	maps.Copy(settings, described.Config)
	return settings
}

// LateCompaction returns nil unless a mirror has seen a topic become compacted. That may have been undone since.
func (c *Contents) LateCompaction(topic string) *layout.LateCompaction {
	return c.recorded[topic].LateCompaction
}

// Described returns a mirror's description of a topic. ok is false unless the mirror has described a topic with this name and ID.
func (c *Contents) Described(t *inventory.Topic) (_ TopicDescription, ok bool) {
	if c.mirror == nil {
		return TopicDescription{}, false
	}
	described, ok := c.mirror.Description.Topics[t.Name]
	if !ok || described.ID != t.ID {
		return TopicDescription{}, false
	}
	return described, true
}

// LacksSettings reports whether a mirror has never been able to read the settings of a topic. Those of Kafka's own topics are known.
func (c *Contents) LacksSettings(t *inventory.Topic) bool {
	if c.mirror == nil || coordinator.IsStateTopic(t.Name) {
		return false
	}
	described, hasTried := c.mirror.Description.Topics[t.Name]
	if s := c.mirror.Status; s != nil && s.UnsavedSettings[t.Name] != "" {
		hasTried = true
	}
	return hasTried && described.Config == nil
}

// IsPolled reports whether a topic is a __consumer_offsets that the mirror has written itself.
func (c *Contents) IsPolled(t *inventory.Topic) bool {
	return c.mirror != nil && t.Name == naming.GroupsTopic && IsPolled(t.ID, c.mirror.File.GroupsTopicID)
}
