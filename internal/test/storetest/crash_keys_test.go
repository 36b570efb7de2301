package storetest

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// keyedTopic is the name of the compacted topic in a world.
const keyedTopic = "keyed"

// keyedRecord is a record that was appended to keyedTopic.
type keyedRecord struct{ key, value string }

// keyedPromise is what a store has promised about keyedTopic.
type keyedPromise struct {
	// records were acknowledged. Their indexes are their offsets. The first durable ones were
	// synced. maybe may follow them: their appends didn't return.
	records, maybe []keyedRecord
	durable        int
	made           bool
}

// stepKeyed makes a random change to the compacted topic.
func (w *world) stepKeyed() {
	if !w.keyed.made {
		err := w.s.CreateTopic(keyedTopic, 1, teststore.Compacted("segment.bytes", fmt.Sprint(300+w.rng.IntN(1000)), "index.interval.bytes", "300"))
		w.keyed.made = err == nil || errors.Is(err, logstore.ErrTopicExists)
		return
	}
	p := w.partition(keyedTopic)
	switch n := w.rng.IntN(8); {
	case n < 4:
		for range w.rng.IntN(20) {
			w.putKeyed(p)
		}
	case n < 5:
		if err := p.Sync(); err == nil {
			w.keyed.durable = len(w.keyed.records)
		}
	default:
		_, _ = p.Compact(context.Background()) // it may fail; the log is verified later
	}
}

func (w *world) putKeyed(p *logstore.Partition) {
	k := &w.keyed
	if p.Views.Log.CheckUsable() != nil {
		return
	}
	w.serial++
	r := keyedRecord{fmt.Sprint("k", w.rng.IntN(6)), fmt.Sprint(w.serial, strings.Repeat("x", w.rng.IntN(40)))}
	offset, err := p.Append(format.ProducerRecord{Timestamp: -1, Key: []byte(r.key), Value: []byte(r.value)})
	switch {
	case err == nil && offset != int64(len(k.records)):
		w.failf("a record got offset %d of a log with %d", offset, len(k.records))
	case err == nil:
		k.records = append(k.records, r)
	case p.Views.Log.CheckUsable() != nil:
		k.maybe = append(k.maybe, r) // otherwise, it was removed again
	}
}

// verifyKeyed checks that each key has its newest value, and that each offset that
// has a record has the one that was appended there.
func (w *world) verifyKeyed(power bool) {
	k := &w.keyed
	part, err := w.s.Partition(naming.TopicPartition{Topic: keyedTopic, Partition: 0})
	if !k.made && errors.Is(err, logstore.ErrUnknownTopic) {
		return
	}
	if err != nil {
		w.failf("%s: %v", keyedTopic, err)
	}
	if st := part.Status(); st.Offline != "" || st.Lost != nil || st.CorruptBatches != 0 || st.LogStartOffset != 0 {
		w.failf("%s: %+v, lost %v", keyedTopic, st, st.Lost)
	}
	all, least, end := append(k.records[:len(k.records):len(k.records)], k.maybe...), len(k.records), int(part.EndOffset())
	if power {
		least = k.durable
	}
	if end < least || end > len(all) {
		w.failf("%s ends at %d, not from %d to %d", keyedTopic, end, least, len(all))
	}
	newest := map[string]int{}
	for offset, r := range all[:end] {
		newest[r.key] = offset
	}
	for offset, want := range all[:end] {
		l, err := part.Locate(int64(offset))
		if errors.Is(err, layout.ErrNoRecord) && newest[want.key] != offset {
			continue
		}
		r := &record.Record{}
		if err == nil {
			r, err = l.ReadRecord()
		}
		if err != nil || string(r.Key) != want.key || string(r.Value) != want.value {
			w.failf("%s of %d: offset %d is %+v, want %v: %v", keyedTopic, end, offset, r, want, err)
		}
	}
	k.records, k.maybe, k.made = all[:end], nil, true
	if k.durable = min(k.durable, end); power {
		k.durable = end
	}
}
