package restore

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/logstore/inventory"
	"klogfs/internal/mirror"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// describe finds out what the backup knows besides its logs. A store of klogfs has its topics in its marker file, a
// mirror has more in layout.ClusterFile, and a broker has everything in its metadata log.
func (b *backup) describe(logs map[layout.TopicPartition]*partition.Log) error {
	contents, err := b.readContents(logs)
	if err != nil {
		return err
	}
	found := inventory.Take(contents)
	for _, err := range found.Invalid {
		b.damage = append(b.damage, problem{layout.TopicPartition{Topic: layout.MetadataTopic}.String(), err.Error()})
	}
	b.cluster = cmp.Or(contents.Cluster, metalog.NewImage())
	b.topics = map[string]*topic{}
	var unknown []string
	for name, t := range found.Topics {
		b.topics[name] = newTopic(t)
		if t.Origin == inventory.FromLogs {
			unknown = append(unknown, name)
		}
	}
	warnOf(b.warn, unknown, "the backup has only the logs of %s: check their configuration and their number of partitions")
	if b.store.IsMirror() {
		b.describeMirror()
	}
	return nil
}

func newTopic(found *inventory.Topic) *topic {
	t := &topic{
		name: found.Name, id: found.ID, partitions: found.Partitions, replicas: cmp.Or(found.ReplicationFactor, defaultReplicas),
		config: found.Config, adopted: found.Foreign,
	}
	for number, replicas := range found.Logs {
		t.partitions = max(t.partitions, min(number, math.MaxInt32-1)+1)           // a stray directory is refused, not left out
		t.tiered = found.Origin == inventory.FromLogs && !replicas[0].Dir.Marked() // nothing says otherwise
	}
	return t
}

// readContents reads the metadata log or the marker file.
func (b *backup) readContents(logs map[layout.TopicPartition]*partition.Log) (c inventory.Contents, err error) {
	if metadata := logs[layout.TopicPartition{Topic: layout.MetadataTopic}]; metadata != nil && inventory.IsCurrentMetadata(metadata) {
		c.Cluster, err = metalog.Read(metadata)
		if err != nil {
			b.damage = append(b.damage, problem{metadata.Name(), fmt.Sprintf("%v: topics, ACLs, quotas and users may be missing", err)})
		}
	} else if c.Recorded, err = b.readMarker(); err != nil {
		return c, err
	}
	ids := map[string]string{}
	for _, t := range b.store.Topics() {
		ids[t.Name] = t.ID
	}
	for tp, log := range logs {
		interrupted := tp.Partition >= c.Recorded[tp.Topic].Partitions && log.Dir.Marked() && log.Empty() // its creation was
		if !interrupted {
			c.Replicas = append(c.Replicas, inventory.Replica{Log: log, TopicID: ids[tp.Topic]})
		}
	}
	return c, nil
}

func (b *backup) readMarker() (map[string]layout.Topic, error) {
	file, err := b.store.RootFile(layout.MarkerFile)
	if layout.IsGone(err) && b.store.IsMirror() {
		b.damage = append(b.damage, problem{layout.MarkerFile, "the file is missing: it has what the topics got from their brokers' configuration, such as retention"})
	}
	if err != nil {
		return nil, layout.IgnoreMissing(err)
	}
	m, err := layout.ParseStoreMetadata(file.Content)
	if err != nil {
		return nil, err
	}
	return m.Topics, nil
}

func (b *backup) readDescription() (d mirror.Description, _ error) {
	file, err := b.store.RootFile(layout.ClusterFile)
	if err != nil {
		return d, err
	}
	err = usertext.ParseJSON(file.Content, &d)
	return d, err
}

// warnOfDefaultSettings names the selected topics whose settings a mirror has never been able to read.
func (b *backup) warnOfDefaultSettings() {
	if !b.store.IsMirror() {
		return
	}
	unsaved := b.mirrorStatus().UnsavedSettings
	d, _ := b.readDescription() // describeMirror has reported the error
	var names []string
	for name, t := range b.topics {
		described, ok := d.Topics[name]
		failed := ok && described.ID == t.id || unsaved[name] != ""
		if failed && described.Config == nil && len(t.config) == 0 && !isInternal(name) {
			names = append(names, name)
		}
	}
	warnOf(b.warn, names, "the mirror couldn't save the settings of %s, so the cluster's defaults apply, "+
		"and even a compacted topic would delete old records: set cleanup.policy and the retention with kafka-configs.sh")
}

// describeMirror adds what layout.ClusterFile has.
func (b *backup) describeMirror() {
	if t := b.topics[layout.GroupsTopic]; t != nil && strings.HasPrefix(t.id, mirror.PolledPrefix) {
		delete(t.config, mirror.HistorySetting) // a broker would have to load a week of commits at each start
	}
	d, err := b.readDescription()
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
