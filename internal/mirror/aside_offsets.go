package mirror

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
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

// copy appends the records to a new __consumer_offsets, which it creates only if there are any.
func (h *offsetHistory) copy(ctx context.Context, from, to *logstore.Mirror) error {
	const atOnce = 1000
	logs, target := from.Logs(layout.GroupsTopic), groupsLog{store: to}
	for number, log := range logs {
		if _, err := log.LastStableOffset(); err != nil { // it finds the aborted transactions
			return err
		}
		var records []commitRecord
		keys := map[offsetKey]keyState{}
		visit := func(r *batch.Record) {
			if c, ok := h.selects(r, keys); ok {
				records = append(records, commitRecord{OffsetCommit: c, timestamp: r.Timestamp})
			}
		}
		end := log.EndOffset()
		c := partition.Cursor{Log: log, End: end, Committed: true, Open: log.Txns.Open()}
		var err error
		for more := true; more && err == nil; err = cmp.Or(err, c.Err, ctx.Err()) {
			if more = c.Next(visit); len(records) == 0 || more && len(records) < atOnce {
				continue
			}
			if err = target.open(len(logs)); err == nil {
				err, records = target.appendTo(target.logs[number], records), records[:0]
			}
		}
		if c.Close(); err != nil {
			return err
		}
	}
	return nil
}

// offsetKey identifies the offset of a group in a partition of the topic.
type offsetKey struct {
	group     string
	partition int32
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
	key, id := offsetKey{c.Group, c.Partition}, layout.ParseUUID(h.id)
	switch known := c.TopicID != [16]byte{} && !strings.HasPrefix(h.id, madeUp); {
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
