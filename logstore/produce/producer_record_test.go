package produce

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// A record without a timestamp gets the current time. A line of JSONL can also have a timestamp in 1970.
func TestAppendTimestamps(t *testing.T) {
	p, _ := newProducer(t, nil)
	v := []byte("v")
	for i, tc := range []struct {
		record format.ProducerRecord
		want   int64
	}{
		{format.ProducerRecord{Value: v}, testNow},
		{format.ProducerRecord{Timestamp: -1, Value: v}, testNow},
		{format.ProducerRecord{Timestamp: 1, Value: v}, 1},
	} {
		if _, err := p.Append(tc.record); err != nil {
			t.Fatal(err)
		}
		loc, err := p.Locate(int64(i))
		if err != nil {
			t.Fatal(err)
		}
		if loc.Timestamp != tc.want {
			t.Errorf("record %d has the timestamp %d, want %d", i, loc.Timestamp, tc.want)
		}
	}
	for _, f := range []format.Format{format.JSONL, format.TSV} {
		line := map[format.Format]string{format.JSONL: `{"value":"v","timestamp":0}`, format.TSV: "k\tv"}[f]
		want := map[format.Format]int64{format.TSV: testNow}[f]
		if _, err := NewLineWriter(p, f).Write([]byte(line + "\n")); err != nil {
			t.Fatal(err)
		}
		if loc, err := p.Latest(); err != nil || loc.Timestamp != want {
			t.Errorf("%s has the timestamp %d, %v, want %d", line, loc.Timestamp, err, want)
		}
	}
}

// Appended records are stored unchanged, also if they need several batches. A null key or value
// stays different from an empty one.
func TestAppendRecords(t *testing.T) {
	p, _ := newProducer(t, nil)
	write(t, NewLineWriter(p, format.Values), "before\n")
	records := []format.ProducerRecord{
		{Timestamp: 1000, Key: []byte("k"), Value: []byte("v"), Headers: []batch.RecordHeader{{Key: []byte("h")}, {Key: []byte("h"), Value: []byte{}}}},
		{Timestamp: 5, Key: []byte{}, Value: nil},
		{Timestamp: 7, Value: bytes.Repeat([]byte("x"), 2*BatchBytes)},
		{Timestamp: 8, Value: []byte("last")},
	}
	first, err := p.Append(records...)
	if err != nil || first != 1 {
		t.Fatalf("first offset %d, %v", first, err)
	}
	for i, want := range records {
		loc, err := p.Locate(first + int64(i))
		if err != nil {
			t.Fatal(err)
		}
		got, err := loc.ReadRecord()
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, format.ProducerRecord{Timestamp: got.Timestamp, Key: got.Key, Value: got.Value, Headers: got.Headers}); diff != "" {
			t.Errorf("offset %d: %s", got.Offset, diff)
		}
	}
	if _, err := p.Append(format.ProducerRecord{Value: make([]byte, 2<<20)}); err == nil {
		t.Error("a record over max.message.bytes was accepted")
	}
	if end := p.EndOffset(); end != 5 {
		t.Errorf("end offset %d, want 5", end)
	}
}
