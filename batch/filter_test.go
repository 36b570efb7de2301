package batch_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// TestFilter checks that a filtered batch has the records that were kept, unchanged, and the same producer and offsets. A
// changed batch also keeps its codec and timestamps, and an unchanged one keeps its bytes. The cleaner keeps a batch without
// records if its producer's sequence, or the end of the compacted part, depends on it. Messages of formats 0 and 1 become
// batches of format 2.
func TestFilter(t *testing.T) {
	var f batch.Filter
	fixture.Check(t, func(rt *rapid.T) {
		codec := batch.Codec(rapid.IntRange(0, 4).Draw(rt, "codec"))
		var b batch.Builder
		b.Begin(nil, batch.BuilderOptions{Codec: codec, Transactional: true, Producer: &batch.Producer{ID: 7, Epoch: 3, BaseSequence: 11}})
		count := rapid.IntRange(1, 20).Draw(rt, "count")
		for i := range count {
			var value []byte
			if rapid.Bool().Draw(rt, "value") {
				value = bytes.Repeat([]byte{byte(i)}, rapid.IntRange(0, 200).Draw(rt, "size"))
			}
			headers := []batch.RecordHeader{{Key: []byte("h"), Value: value}}
			b.Append(int64(rapid.IntRange(0, 1<<40).Draw(rt, "time")), fmt.Append(nil, i), value, headers[:i%2])
		}
		raw, err := b.Finish()
		if err != nil {
			rt.Fatal(err)
		}
		batch.SetBaseOffset(raw, 1000)
		batch.SetPartitionLeaderEpoch(raw, 5)
		if rapid.Bool().Draw(rt, "LogAppendTime") {
			batch.SetLogAppendTime(raw, 1<<41)
		}
		before, all := plainRecords(t, raw)

		keep := rapid.Uint32().Draw(rt, "keep")
		const horizon = 1 << 42
		out, n, err := f.Append([]byte("before"), raw, &batch.Retention{
			Keep:      func(r *batch.Record) bool { return keep>>uint(r.Offset-1000)&1 != 0 },
			KeepEmpty: true, Horizon: horizon,
		})
		if err != nil || n.Read != count {
			rt.Fatalf("%+v, %v", n, err)
		}
		after, got := plainRecords(t, bytes.TrimPrefix(out, []byte("before")))
		var want []plainRecord
		tombstone := false
		for i, r := range all {
			if keep>>i&1 != 0 {
				want = append(want, r)
				tombstone = tombstone || r.Value == nil
			}
		}
		if diff := cmp.Diff(want, got); diff != "" || n.Kept != len(want) {
			rt.Fatal(diff)
		}
		if dated := after.Attributes.HasDeleteHorizon(); dated != tombstone || dated && after.BaseTimestamp != horizon {
			rt.Fatalf("tombstone kept: %v, but the header is %+v", tombstone, after)
		}
		if len(want) == count && !tombstone && !bytes.Equal(out[len("before"):], raw) {
			rt.Fatal("an unchanged batch has other bytes")
		}
		if len(want) > 0 && after.Attributes.Codec() != codec {
			rt.Fatalf("the codec is %s, was %s", after.Attributes.Codec(), codec)
		}
		same := []any{before.BaseOffset, before.LastOffsetDelta, before.ProducerID, before.ProducerEpoch, before.BaseSequence, before.PartitionLeaderEpoch, before.Attributes.Transactional(), before.Attributes.TimestampType()}
		now := []any{after.BaseOffset, after.LastOffsetDelta, after.ProducerID, after.ProducerEpoch, after.BaseSequence, after.PartitionLeaderEpoch, after.Attributes.Transactional(), after.Attributes.TimestampType()}
		if diff := cmp.Diff(same, now); diff != "" {
			rt.Fatal(diff)
		}
	})
}

// TestFilterAgain filters a batch several times. The batch must keep its first delete horizon and
// its timestamps.
func TestFilterAgain(t *testing.T) {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	for i := range 4 {
		b.Append(1000+int64(i), fmt.Append(nil, i), nil, nil)
	}
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	_, want := plainRecords(t, raw)
	var f batch.Filter
	for i := range 3 {
		raw, _, err = f.Append(nil, raw, &batch.Retention{Keep: func(r *batch.Record) bool { return r.Offset >= int64(i) }, Horizon: 5000 + int64(i)})
		if err != nil {
			t.Fatal(err)
		}
		h, got := plainRecords(t, raw)
		if diff := cmp.Diff(want[i:], got); diff != "" || h.BaseTimestamp != 5000 {
			t.Fatalf("pass %d: horizon %d, %s", i, h.BaseTimestamp, diff)
		}
	}
}

func TestFilterRefusesDamage(t *testing.T) {
	raw := ofValues(t, 3)
	raw[len(raw)-1] ^= 1
	var f batch.Filter
	out, _, err := f.Append([]byte("x"), raw, &batch.Retention{Keep: func(*batch.Record) bool { return true }})
	if err == nil || string(out) != "x" {
		t.Errorf("%q, %v", out, err)
	}
}

func ofValues(t *testing.T, records int) []byte {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	for range records {
		b.AppendValue(1000, []byte("value"))
	}
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}
