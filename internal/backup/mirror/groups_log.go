package mirror

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const (
	// polledPartitions is Kafka's default for offsets.topic.num.partitions.
	polledPartitions = 50
	leastHistory     = 7 * 24 * time.Hour
)

// polledID returns the ID of a store's __consumer_offsets if a mirror has written records to it itself, else "".
func polledID(store *logstore.Mirror) string {
	if id := store.TopicIDs()[naming.GroupsTopic]; backup.IsPolled(id, store.GroupsTopicID()) {
		return id
	}
	return ""
}

// groupsLog appends commits to the __consumer_offsets of a store. It creates that topic for the first one. If the store
// has a copy of the cluster's, it continues that under another ID, so that nothing is ever fetched into it again. It is not
// safe for concurrent use, and no replica may have the logs.
type groupsLog struct {
	store *logstore.Mirror
	// logs is nil until the topic is ready for appends.
	logs []*partition.Log
}

// open makes the topic ready for appends. A new one gets a number of partitions.
func (g *groupsLog) open(partitions int) error {
	const name = naming.GroupsTopic
	if g.logs != nil {
		return nil
	}
	settings := groups.TopicConfig(nil)
	settings[backup.HistorySetting] = strconv.FormatInt(leastHistory.Milliseconds(), 10) // the store raises it to Keep
	id := cmp.Or(polledID(g.store), backup.PolledPrefix+layout.NewUUID()[len(backup.PolledPrefix):])
	logs, err := g.store.Logs(name), g.store.CheckRoom(0)
	switch {
	case err != nil:
	case logs == nil:
		logs, err = g.store.AddTopic(name, id, int32(partitions), settings)
	default:
		err = g.store.ChangeTopicID(name, id, settings)
	}
	if err != nil {
		return err
	}
	for _, log := range logs {
		// An open transaction would stop the cleaner and the readers of committed records. If the cluster commits it, the
		// coordinator tells its offsets.
		if err := log.AbortUnfetched(); err != nil {
			return err
		}
	}
	g.logs = logs
	return nil
}

// appendAt appends commits and tombstones with a time. topicsExist says that their topics were seen after they were
// made. After an error, the logs may have some of them.
func (g *groupsLog) appendAt(at time.Time, commits []coordinator.OffsetCommit, topicsExist bool) error {
	if len(commits) == 0 {
		return nil
	}
	if err := g.open(polledPartitions); err != nil {
		return err
	}
	slices.SortFunc(commits, func(a, b coordinator.OffsetCommit) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	byLog := make([][]commitRecord, len(g.logs))
	for _, c := range commits {
		c.CommitTimestamp = at.UnixMilli()
		number := coordinator.PartitionFor(c.Group, int32(len(g.logs)))
		byLog[number] = append(byLog[number], commitRecord{c, at.UnixMilli(), topicsExist})
	}
	var failed error
	for number, records := range byLog {
		failed = cmp.Or(failed, g.appendTo(g.logs[number], records))
	}
	return failed
}

// commitRecord is a commit with the timestamp of its record.
type commitRecord struct {
	coordinator.OffsetCommit
	timestamp   int64
	topicExists bool
}

// topicExistsHeader marks a tombstone that the deletion of its topic can't have caused.
const topicExistsHeader = "klogfs.topic.exists"

func (r *commitRecord) headers() []batch.RecordHeader {
	if r.Tombstone && r.topicExists {
		return []batch.RecordHeader{{Key: []byte(topicExistsHeader)}}
	}
	return nil
}

// appendTo appends records to one of the logs. Each timestamp gets its own batch, because a restore cuts between batches.
func (g *groupsLog) appendTo(log *partition.Log, records []commitRecord) error {
	const batchSize = 256 << 10
	var b batch.Builder
	for len(records) > 0 {
		timestamp := records[0].timestamp
		for b.Begin(nil, batch.BuilderOptions{}); len(records) > 0 && records[0].timestamp == timestamp && b.Len() < batchSize; records = records[1:] {
			b.Append(timestamp, records[0].Key(), records[0].Value(), records[0].headers())
		}
		encoded, err := b.Finish()
		if err == nil {
			err = g.store.CheckRoom(len(encoded))
		}
		if err == nil {
			err = log.AppendUnfetched(encoded)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteTopic durably deletes the offsets that groups have for a topic, as Kafka does when it deletes the topic.
func (g *groupsLog) deleteTopic(name string) error {
	all, err := g.store.Groups().Offsets()
	if err != nil {
		return err
	}
	var tombstones []coordinator.OffsetCommit
	for group, offsets := range all {
		for tp := range offsets {
			if tp.Topic == name {
				tombstones = append(tombstones, tombstone(group, tp))
			}
		}
	}
	if err := g.appendAt(time.Now(), tombstones, false); err != nil {
		return err
	}
	for _, log := range g.logs {
		if err := log.Sync(); err != nil {
			return err
		}
	}
	return nil
}

func tombstone(group string, tp naming.TopicPartition) coordinator.OffsetCommit {
	return coordinator.OffsetCommit{Group: group, Topic: tp.Topic, Partition: tp.Partition, Tombstone: true}
}
