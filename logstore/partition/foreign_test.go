package partition

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// TestFutureSegments checks that the status names segments with a timestamp in the future. retention.ms keeps them.
// "future" has the base offset of each as "segment", and its "maxTimestamp".
func TestFutureSegments(t *testing.T) {
	const future = 4102444800000
	dir := testbatch.Broker(t, map[int64][]byte{
		0: testbatch.Values(t, 0, future, "a"), 1: testbatch.Values(t, 1, 1000, "b"), 2: testbatch.Values(t, 2, 2000, "c"),
	})
	st := openStore(t, dir, options{}).log(t, "p-0").Status()
	if len(st.Future) != 1 || st.Future[0] != (FutureSegment{Segment: 0, MaxTimestamp: future}) {
		t.Errorf("%+v", st.Future)
	}
}

// TestFutureSegmentsOfLongLog checks that a status finally names them if the log has no time indexes, and is
// too long to be read while a program waits.
func TestFutureSegmentsOfLongLog(t *testing.T) {
	const future = 4102444800000
	dir := testbatch.Broker(t, map[int64][]byte{
		0: testbatch.Values(t, 0, 1000, "a"), 1: testbatch.Values(t, 1, future, "b"), 2: testbatch.Values(t, 2, 2000, "c"),
	})
	if err := os.Truncate(filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), 100<<20); err != nil {
		t.Fatal(err)
	}
	p := openStore(t, dir, options{}).log(t, "p-0")
	fixture.Until(t, func() error {
		if st := p.Status(); st.MaxTimestamp != future || len(st.Future) != 1 || st.Future[0].Segment != 1 {
			return fmt.Errorf("the largest timestamp is %d, in the future are %+v", st.MaxTimestamp, st.Future)
		}
		return nil
	})
}

// TestWrapperAtOffset0 checks that a compressed message set of the old format whose offset is 0, as
// librdkafka writes it, has the offsets that Kafka gives it.
func TestWrapperAtOffset0(t *testing.T) {
	log, err := os.ReadFile(filepath.Join(fixture.Unpack(t, "logs"), "legacy-v1-gzip-0", layout.SegmentFile(0, layout.SuffixLog)))
	if err != nil {
		t.Fatal(err)
	}
	h, err := batch.ParseHeader(log)
	if err != nil || h.BaseOffset == 0 {
		t.Fatalf("the first wrapper has offset %d, %v", h.BaseOffset, err)
	}
	want := jsonText(t, openStore(t, testbatch.Broker(t, map[int64][]byte{0: log}), options{}).log(t, "p-0"))
	batch.SetBaseOffset(log, 0)
	p := openStore(t, testbatch.Broker(t, map[int64][]byte{0: log}), options{}).log(t, "p-0")
	if got := jsonText(t, p); got != want {
		t.Errorf("records have %d bytes, want %d", len(got), len(want))
	}
	o := p.Offsets(0)
	defer o.Close()
	next := int64(0)
	for ; o.Next(); next++ {
		l, err := p.Locate(o.Offset())
		if err != nil || o.Offset() != next || l.Offset != next {
			t.Fatalf("listed offset %d, want %d; found %+v, %v", o.Offset(), next, l, err)
		}
	}
	if o.Err() != nil || next != p.EndOffset() {
		t.Errorf("%d offsets are listed, the log ends at %d: %v", next, p.EndOffset(), o.Err())
	}
}

// jsonText returns the JSON of all records of a log.
func jsonText(t *testing.T, p *Log) string {
	t.Helper()
	var all []byte
	for offset := range p.EndOffset() {
		l, err := p.Locate(offset)
		if err == nil {
			all, err = l.AppendJSON(all)
		}
		if err != nil {
			t.Fatalf("offset %d: %v", offset, err)
		}
	}
	return string(all)
}
