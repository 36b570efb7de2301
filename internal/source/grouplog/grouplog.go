// Package grouplog reads and writes the records of a store's __consumer_offsets that describe groups and their members.
// The commits in that topic belong to package groups.
//
// Each record gets a header with the ID of its log directory, which a broker ignores. So the members that this store has
// saved differ from those that came with a broker's directory or with a backup.
package grouplog

import (
	"bytes"
	"errors"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// originHeader is the name of that header.
const originHeader = "klogfs.directory.id"

// Partitions returns the number of partitions of __consumer_offsets, which is 0 if the topic doesn't exist.
func Partitions(store *logstore.Store) int32 {
	topic, _ := store.Topic(naming.GroupsTopic)
	return int32(len(topic.Partitions))
}

// Log returns a partition of __consumer_offsets.
func Log(store *logstore.Store, number int32) (*partition.Log, error) {
	p, err := store.FindPartition(naming.TopicPartition{Topic: naming.GroupsTopic, Partition: number})
	if err != nil {
		return nil, err
	}
	return p.Log, nil
}

// Append appends records in one batch, so that a crash keeps all or none. It doesn't sync. max.message.bytes doesn't
// apply, because a classic group is one record, however many members it has.
func Append(log *partition.Log, records []coordinator.Record) error {
	records = coordinator.Replayable(records)
	now := log.Shared.Now()
	headers := []batch.RecordHeader{{Key: []byte(originHeader), Value: []byte(log.Dir.ID)}}
	described := segment.Batch{Records: int64(len(records)), MaxTimestamp: now}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	for _, r := range records {
		b.Append(now, r.Key, r.Value, headers)
		described.Text += int64(len(r.Value) + len("\n"))
	}
	data, err := b.Finish()
	if err != nil {
		return err
	}
	described.Size = len(data)
	_, err = log.AppendBatches(data, []segment.Batch{described}, now)
	return err
}

// Tombstones returns the tombstones for some keys of a group. A broker demands that assignments go before their members,
// and members before their group. That is the descending order of their types.
func Tombstones(keys [][]byte) []coordinator.Record {
	records := make([]coordinator.Record, len(keys))
	for i, key := range keys {
		records[i].Key = key
	}
	slices.SortFunc(records, func(a, b coordinator.Record) int { return bytes.Compare(b.Key, a.Key) })
	return records
}

// MayHaveCommits returns false if a group surely has no commits, not even in an open transaction. Only then may its last
// record get a tombstone: a broker that reads one drops the group, and no longer finds its commits.
func MayHaveCommits(store *logstore.Store, group string) bool {
	offsets := store.GroupCoordinator()
	pending, err := offsets.Pending(group) // first, because a transaction may end in between
	if err != nil || len(pending) > 0 {
		return true
	}
	_, err = offsets.AsCommitted(group)
	return !errors.Is(err, groups.ErrUnknownGroup)
}
