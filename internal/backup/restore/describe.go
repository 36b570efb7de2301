package restore

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// describe finds out what the backup knows besides its logs.
func (b *input) describe() (err error) {
	if b.store.IsMirror() {
		b.mirrorFiles = b.medium.ReadMirror(b.store.LogDirs()[0]) // verify reports its FileErr
	}
	b.contents, err = backup.ReadContents(b.store, b.mirrorFiles, func() []*partition.Log { return backup.Logs(b.store) })
	if err != nil {
		return err
	}
	if err := b.describeFragment(); err != nil {
		return err
	}
	b.noteDamagedContents()
	b.cluster = cmp.Or(b.contents.Cluster, metalog.NewImage())
	b.topics = map[string]*topic{}
	var unknown []string
	for name, t := range b.contents.Topics {
		b.topics[name] = newTopic(b.contents, t)
		if t.Origin == inventory.FromLogs {
			unknown = append(unknown, name)
		}
	}
	warnOf(b.warn, unknown, "the backup has only the logs of %s: check their configuration and their number of partitions")
	if b.mirrorFiles != nil {
		b.describeMirror()
	}
	return nil
}

func (b *input) noteDamagedContents() {
	metadata := naming.TopicPartition{Topic: layout.MetadataTopic}.String()
	if err := b.contents.ClusterErr; err != nil {
		b.damage = append(b.damage, problem{metadata, fmt.Sprintf("%v: topics, ACLs, quotas and users may be missing", err)})
	}
	if b.contents.LacksMarker {
		const text = "the file is missing: it has what the topics got from their brokers' configuration, such as retention"
		b.damage = append(b.damage, problem{layout.MarkerFile, text})
	}
	for _, err := range b.contents.Invalid {
		b.damage = append(b.damage, problem{metadata, err.Error()})
	}
}

func newTopic(contents *backup.Contents, found *inventory.Topic) *topic {
	described, _ := contents.Described(found)
	t := &topic{
		name: found.Name, id: found.ID, partitions: found.Partitions, adopted: found.Foreign,
		oldReplicas: cmp.Or(max(described.ReplicationFactor, 0), found.ReplicationFactor),
		config:      map[string]string{},
	}
	t.replicas = cmp.Or(t.oldReplicas, defaultReplicas)
	if found.Origin == inventory.FromLogs {
		maps.Copy(t.config, found.Config) // without these guesses, retention would delete the keys of a compacted topic
	}
	maps.Copy(t.config, contents.Settings(found))
	t.inherited = inheritedBy(contents, found, t.config)
	for number, replicas := range found.Logs {
		t.partitions = max(t.partitions, min(number, math.MaxInt32-1)+1)           // a stray directory is refused, not left out
		t.tiered = found.Origin == inventory.FromLogs && !replicas[0].Dir.Marked() // nothing says otherwise
	}
	return t
}

// warnOfDefaultSettings names the selected topics whose settings a mirror has never been able to read.
func (b *input) warnOfDefaultSettings() {
	var names []string
	for name, t := range b.topics {
		if len(t.config) == 0 && b.contents.LacksSettings(b.contents.Topics[name]) {
			names = append(names, name)
		}
	}
	warnOf(b.warn, names, "the mirror couldn't save the settings of %s, so the cluster's defaults apply, "+
		"and even a compacted topic would delete old records: set cleanup.policy and the retention with kafka-configs.sh")
}

// describeMirror adds what layout.ClusterFile has.
func (b *input) describeMirror() {
	d := b.mirrorFiles.Description
	if err := b.mirrorFiles.DescriptionErr; err != nil {
		b.damage = append(b.damage, problem{layout.ClusterFile, fmt.Sprintf("%v: ACLs, quotas, users, feature levels and the configurations of groups are unknown", err)})
		return
	}
	for _, field := range slices.Sorted(maps.Keys(d.Outdated)) {
		if !b.onlyTopics || field == backup.TopicsField {
			b.warn(fmt.Sprintf("%s in %s may be outdated or missing: %s", field, layout.ClusterFile, d.Outdated[field]))
		}
	}
	if b.onlyTopics {
		return
	}
	maps.Copy(b.cluster.Features, d.Features)
	maps.Copy(b.cluster.GroupConfigs, d.GroupConfigs)
	if d.GroupConfigs == nil && d.Outdated["groupConfigs"] == "" && b.topics[naming.SharesTopic] != nil {
		b.warn("an earlier release of klogfs wrote this mirror, without the configurations of groups: " +
			"set them with kafka-configs.sh before consumers start, or share groups may skip records for lack of share.auto.offset.reset")
	}
	warnOf(b.warn, d.UnsavedConfigs, "a mirror doesn't have the dynamic configuration of the brokers: %s; set it with kafka-configs.sh")
	b.addACLs(&d)
	b.addQuotas(&d)
	b.addUsers(&d)
}
