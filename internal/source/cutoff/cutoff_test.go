package cutoff

import (
	"context"
	"iter"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// blindReader finds no record for any time, like a broker after the newest record of its first segment was deleted.
type blindReader struct{ source.Reader }

func (blindReader) OffsetForTime(context.Context, int64) (int64, error) {
	return 0, layout.ErrNoRecord
}

// TestFind checks that no record at or after the time is below the result, also if timestamps aren't in order.
func TestFind(t *testing.T) {
	log := logWith(t, 900, 100, 200, 400, 300, 500)
	blind := log
	blind.Reader = blindReader{log.Reader}
	for ms, want := range map[int64]int64{0: 1, 200: 2, 201: 3, 301: 3, 401: 5, 501: 6} {
		for name, state := range map[string]source.State{"store": log, "broker": blind} {
			got, err := Find(t.Context(), state, ms)
			if got != (Point{Offset: want}) || err != nil {
				t.Errorf("time %d in a %s: got %v, %v, want %d", ms, name, got, err, want)
			}
		}
	}
}

// markedReader finds the first offset for any time, like a log that begins with the new marker of a transaction of old records.
type markedReader struct{ source.Reader }

func (r markedReader) OffsetForTime(ctx context.Context, _ int64) (int64, error) {
	return r.LogStartOffset(ctx)
}

// TestNarrow checks that only a record that is late by the whole grace ends a selection, and never a marker.
func TestNarrow(t *testing.T) {
	log := logWith(t, 900, 100, 200, 400, 300, 500)
	marked := log
	marked.Reader = markedReader{log.Reader}
	only := view.Everything()
	only.Before = 200
	for grace, want := range map[int]int64{0: 2, 1: 3, 200: 3, 201: 5, 301: only.To} {
		for name, state := range map[string]source.State{"records": log, "marker": marked} {
			got, err := Narrow(t.Context(), state, only, time.Duration(grace)*time.Millisecond)
			if got.To != want || err != nil {
				t.Errorf("%s, grace of %d ms: got %d, %v, want %d", name, grace, got.To, err, want)
			}
		}
	}
}

// undatedReader removes the timestamp of a record. Append would replace -1 with the current time.
type undatedReader struct {
	source.Reader
	offset int64
}

func (r undatedReader) Read(ctx context.Context, only view.Selection, size int) (source.Part, error) {
	part, err := r.Reader.Read(ctx, only, size)
	batches := part.Batches
	part.Batches = func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return func(yield func(*batch.Records, error) bool) {
			for records, err := range batches(d) {
				if err == nil && records.Header.BaseOffset == r.offset {
					records.Header.BaseTimestamp = noTimestamp
				}
				if !yield(records, err) {
					return
				}
			}
		}
	}
	return part, err
}

// TestUndated checks that Find stops at a record without a timestamp.
func TestUndated(t *testing.T) {
	log := logWith(t, 100, 100, 200, 200, 300)
	log.Reader = undatedReader{log.Reader, 3}
	for ms, want := range map[int64]Point{200: {2, false}, 300: {3, true}, 301: {3, true}} {
		got, err := Find(t.Context(), log, ms)
		if got != want || err != nil {
			t.Errorf("time %d: got %v, %v, want %v", ms, got, err, want)
		}
	}
}

// logWith returns a log with records that have some timestamps. The first is deleted.
func logWith(t *testing.T, timestamps ...int64) source.State {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := local.Open([]string{t.TempDir()}, logstore.Options{ByHand: true})
	must(err)
	t.Cleanup(func() { must(s.Close()) })
	must(s.CreateTopic(t.Context(), "t", 1, map[string]string{"retention.ms": "-1"}))
	p, err := s.Store.Partition(naming.TopicPartition{Topic: "t"})
	must(err)
	for _, ms := range timestamps {
		_, err = p.Append(format.ProducerRecord{Timestamp: ms})
		must(err)
	}
	_, err = p.DeleteRecords(1)
	must(err)
	logs, err := s.Watch(source.Topics{"t"}).Logs(t.Context())
	must(err)
	return logs[0]
}
