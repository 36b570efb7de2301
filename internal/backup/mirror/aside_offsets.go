package mirror

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// offsetHistory selects the records of __consumer_offsets that are about a deleted topic, as if it still existed.
//
// Kafka writes the same tombstones for the deletion of a topic as for that of a group. So only those count that are older than
// the last time at which the topic existed, or that the poller has marked. In doubt, a group keeps its offsets.
type offsetHistory struct {
	topic, id string
	existed   time.Time
}

// historyOf returns the history of a topic of the store.
func (f *topicFollower) historyOf(name string) *offsetHistory {
	return &offsetHistory{topic: name, id: f.store.TopicIDs()[name], existed: f.lastExisted(name).Add(-clockSkew)}
}

// offsetCopier appends the history of a deleted topic to a new __consumer_offsets, which it creates only if there is any.
type offsetCopier func(topic string, to *logstore.Mirror) error

// offsetsOf returns the copier for some deleted topics. In a bucket, it reads all their histories now, so the caller must
// not be within the gate: that download would stop all fetchers. The copier returns its error.
func (f *topicFollower) offsetsOf(ctx context.Context, topics []string) (_ offsetCopier, release func()) {
	logs := f.store.Logs(naming.GroupsTopic)
	if f.bucket == nil || len(topics) == 0 || len(logs) == 0 {
		return func(topic string, to *logstore.Mirror) error {
			return f.readHistories(ctx, []string{topic}, appenderTo(to, len(logs)))
		}, func() {}
	}
	stash, err := newCommitStash(f.bucket.tempDir)
	if err != nil {
		return func(string, *logstore.Mirror) error { return err }, func() {}
	}
	err = f.readHistories(ctx, topics, stash.add)
	if err == nil && f.poller.current().on {
		_, err = f.store.Groups().Offsets() // for the tombstones, it then reads only what is new
	}
	return func(topic string, to *logstore.Mirror) error {
		if err != nil {
			return err
		}
		return stash.replay(topic, appenderTo(to, len(logs)))
	}, stash.close
}

// commitSink takes records from the partition of __consumer_offsets with a number. It must not keep the slice.
type commitSink func(number int, records []commitRecord) error

// commitsAtOnce is about the most records that a commitSink gets.
const commitsAtOnce = 1000

// appenderTo returns a sink that appends to a new __consumer_offsets with some partitions.
func appenderTo(to *logstore.Mirror, partitions int) commitSink {
	target := groupsLog{store: to}
	return func(number int, records []commitRecord) error {
		if err := target.open(partitions); err != nil {
			return err
		}
		return target.appendTo(target.logs[number], records)
	}
}

// readHistories passes the histories of some topics to a sink. It reads __consumer_offsets once.
func (f *topicFollower) readHistories(ctx context.Context, topics []string, sink commitSink) error {
	var histories []*offsetHistory
	for _, name := range topics {
		histories = append(histories, f.historyOf(name))
	}
	for number, log := range f.store.Logs(naming.GroupsTopic) {
		if _, err := log.LastStableOffset(); err != nil { // it finds the aborted transactions
			return err
		}
		var records []commitRecord
		keys := map[offsetKey]keyState{}
		visit := func(r *batch.Record) {
			for _, h := range histories {
				if c, ok := h.selects(r, keys); ok {
					records = append(records, commitRecord{OffsetCommit: c, timestamp: r.Timestamp})
				}
			}
		}
		end := log.EndOffset()
		c := partition.Cursor{Log: log, End: end, Committed: true, Open: log.Txns.Open()}
		var err error
		for more := true; more && err == nil; err = cmp.Or(err, c.Err, ctx.Err()) {
			more = c.Next(visit)
			if f.bucket != nil && c.Offset > f.historyRead[number] {
				f.historyRead[number] = c.Offset
				f.steps.Add(1) // a single run must not time out during a long download, unless it is repeated
			}
			if len(records) == 0 || more && len(records) < commitsAtOnce {
				continue
			}
			err = sink(number, records)
			records = records[:0]
		}
		if c.Close(); err != nil {
			return err
		}
	}
	return nil
}

// offsetKey identifies the offset of a group in a partition of a topic.
type offsetKey struct {
	group, topic string
	partition    int32
}

// keyState is what the records so far say about an offset.
type keyState int

const (
	absent keyState = iota
	committed
	deletedWithTopic
)

// selects returns the commit in a record, if it belongs to the history. keys has the states after the earlier records.
func (h *offsetHistory) selects(r *batch.Record, keys map[offsetKey]keyState) (c coordinator.OffsetCommit, ok bool) {
	if !bytes.Contains(r.Key, []byte(h.topic)) { // much faster than to parse it
		return c, false
	}
	if c, ok = coordinator.ParseOffsetCommit(r.Key, r.Value); !ok || c.Topic != h.topic {
		return c, false
	}
	key, id := offsetKey{c.Group, c.Topic, c.Partition}, layout.ParseUUID(h.id)
	switch known := c.TopicID != [16]byte{} && !backup.IsMadeUp(h.id); {
	case c.Tombstone && keys[key] != committed:
		return c, false
	case c.Tombstone && r.Timestamp >= h.existed.UnixMilli() && !hasHeader(r, topicExistsHeader):
		keys[key] = deletedWithTopic
		return c, false
	case c.Tombstone:
		delete(keys, key)
		return c, true
	case known && c.TopicID != id, !known && keys[key] == deletedWithTopic: // for another topic with the name
		return c, false
	}
	keys[key], c.TopicID = committed, id
	return c, true
}

func hasHeader(r *batch.Record, name string) bool {
	for key := range r.Headers() {
		if string(key) == name {
			return true
		}
	}
	return false
}
