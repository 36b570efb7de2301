package restore

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/mirror"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// describe finds out what the backup knows besides its logs. A store of klogfs has its topics in its marker file, a
// mirror has more in layout.ClusterFile, and a broker has everything in its metadata log.
func (b *backup) describe(logs map[layout.TopicPartition]*partition.Log) error {
	b.cluster, b.topics = metalog.NewImage(), map[string]*topic{}
	if metadata := logs[layout.TopicPartition{Topic: layout.MetadataTopic}]; metadata != nil && !metadata.Dir.Marked() {
		b.describeBroker(metadata)
	} else if err := b.describeStore(); err != nil {
		return err
	}
	b.addUnrecorded(logs)
	if b.store.IsMirror() {
		b.describeMirror()
	}
	return nil
}

func (b *backup) describeBroker(metadata *partition.Log) {
	var err error
	if b.cluster, err = metalog.Read(metadata); err != nil {
		b.damage = append(b.damage, problem{metadata.Name(), fmt.Sprintf("%v: topics, ACLs, quotas and users may be missing", err)})
	}
	for id, t := range b.cluster.Topics {
		if err := layout.ValidateNewTopic(t.Name); err != nil {
			b.damage = append(b.damage, problem{metadata.Name(), err.Error()})
		} else if t.Partitions > 0 {
			b.topics[t.Name] = &topic{
				name: t.Name, id: id, partitions: t.Partitions, replicas: max(t.ReplicationFactor, 1), config: b.cluster.Configs[t.Name], adopted: true,
			}
		}
	}
}

func (b *backup) describeStore() error {
	file, err := b.store.RootFile(layout.MarkerFile)
	if layout.IsGone(err) && b.store.IsMirror() {
		b.damage = append(b.damage, problem{layout.MarkerFile, "the file is missing: it has what the topics got from their brokers' configuration, such as retention"})
	}
	if err != nil {
		return layout.IgnoreMissing(err)
	}
	m, err := layout.ParseStoreMetadata(file.Content)
	if err != nil {
		return err
	}
	for name, r := range m.Topics {
		if !r.Deleting && r.Partitions > 0 && name != layout.MetadataTopic {
			b.topics[name] = &topic{name: name, id: r.ID, partitions: r.Partitions, replicas: defaultReplicas, config: r.Config, adopted: r.Adopted}
		}
	}
	return nil
}

// addUnrecorded adds the topics and partitions that only have logs.
func (b *backup) addUnrecorded(logs map[layout.TopicPartition]*partition.Log) {
	var unknown []string
	recorded := maps.Clone(b.topics)
	for tp, log := range logs {
		t := b.topics[tp.Topic]
		switch {
		case tp.Topic == layout.MetadataTopic || recorded[tp.Topic] != nil && tp.Partition < t.partitions:
			continue
		case log.Dir.Marked() && log.Empty(): // its creation was interrupted
			continue
		case t == nil:
			t = &topic{name: tp.Topic, id: log.TopicID(), replicas: defaultReplicas, config: map[string]string{}, adopted: true}
			t.tiered = !log.Dir.Marked() // nothing says otherwise
			b.topics[tp.Topic], unknown = t, append(unknown, tp.Topic)
		}
		t.partitions = max(t.partitions, min(tp.Partition, math.MaxInt32-1)+1)
		if recorded[tp.Topic] == nil && log.EverCleaned() {
			t.config["cleanup.policy"] = "compact"
		}
	}
	warnOf(b.warn, unknown, "the backup has only the logs of %s: check their configuration and their number of partitions")
}

// describeMirror adds what layout.ClusterFile has.
func (b *backup) describeMirror() {
	if t := b.topics[layout.GroupsTopic]; t != nil && strings.HasPrefix(t.id, mirror.PolledPrefix) {
		delete(t.config, mirror.HistorySetting) // a broker would have to load a week of commits at each start
	}
	var d mirror.Description
	file, err := b.store.RootFile(layout.ClusterFile)
	if err == nil {
		err = usertext.ParseJSON(file.Content, &d)
	}
	if err != nil {
		b.damage = append(b.damage, problem{layout.ClusterFile, fmt.Sprintf("%v: ACLs, quotas, users, feature levels and the configurations of groups are unknown", err)})
		return
	}
	for _, field := range slices.Sorted(maps.Keys(d.Outdated)) {
		if !b.onlyTopics || field == "topics" {
			b.warn(fmt.Sprintf("%s in %s may be outdated or missing: %s", field, layout.ClusterFile, d.Outdated[field]))
		}
	}
	for name, t := range b.topics {
		if described := d.Topics[name]; described.ID == t.id {
			// The marker file also has the values that the topic got from its brokers, but lacks keys that klogfs doesn't know.
			config := map[string]string{}
			maps.Copy(config, t.config)
			maps.Copy(config, described.Config)
			t.config, t.replicas = config, cmp.Or(max(described.ReplicationFactor, 0), t.replicas)
		}
	}
	if b.onlyTopics {
		return
	}
	maps.Copy(b.cluster.Features, d.Features)
	maps.Copy(b.cluster.GroupConfigs, d.GroupConfigs)
	if d.GroupConfigs == nil && d.Outdated["groupConfigs"] == "" && b.topics[layout.SharesTopic] != nil {
		b.warn("an earlier release of klogfs wrote this mirror, without the configurations of groups: " +
			"set them with kafka-configs.sh before consumers start, or share groups may skip records for lack of share.auto.offset.reset")
	}
	warnOf(b.warn, d.UnsavedConfigs, "a mirror doesn't have the dynamic configuration of the brokers: %s; set it with kafka-configs.sh")
	b.addACLs(&d)
	b.addQuotas(&d)
	b.addUsers(&d)
}
