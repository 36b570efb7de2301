package partition

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

func skipNothing(*batch.Header) bool { return false }

// batchesText returns a line for each record and each error in a range of offsets.
func batchesText(t *testing.T, p *Log, from, to int64, skip func(*batch.Header) bool) string {
	t.Helper()
	var text strings.Builder
	for recs, err := range p.Batches(t.Context(), from, to, skip) {
		if err != nil {
			text.WriteString("error\n")
			continue
		}
		for r := new(batch.Record); recs.Next(r); {
			if r.Offset >= from && r.Offset < to {
				fmt.Fprintf(&text, "%s\n", r.Value)
			}
		}
	}
	return text.String()
}

// checkSpans checks that spans of several sizes have each record once. It returns the largest number of spans.
func checkSpans(t *testing.T, p *Log, want func() string) (most int) {
	t.Helper()
	for _, size := range []int64{1, 5000, 1 << 30} {
		var got strings.Builder
		for from, n := int64(0), 0; from < p.EndOffset(); n++ {
			span, err := p.SpanFrom(from, math.MinInt64, size)
			if err != nil || span.From < from || span.Next <= from || span.Next > p.EndOffset() || span.Bytes < 0 {
				t.Fatalf("%s from %d: %+v, %v", p.Name(), from, span, err)
			}
			got.WriteString(batchesText(t, p, span.From, span.Next, skipNothing))
			from, most = span.Next, max(most, n+1)
		}
		if want := want(); got.String() != want {
			t.Errorf("%s: spans of %d bytes have %d bytes of text, want %d", p.Name(), size, got.Len(), len(want))
		}
	}
	return most
}

// The fixtures include all codecs, transactions, compaction and the old message formats.
func TestSpansOfFixtures(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	s := openStore(t, dir, options{topic: map[string]string{"index.interval.bytes": "100"}})
	paths, err := filepath.Glob(filepath.Join(dir, "*-0"))
	if err != nil || !slices.ContainsFunc(paths, func(path string) bool { return strings.Contains(path, "legacy-v0-gzip") }) {
		t.Fatal(paths, err)
	}
	for _, path := range paths {
		if name := filepath.Base(path); !strings.HasPrefix(name, "__") {
			p := s.log(t, name)
			checkSpans(t, p, func() string { return text(t, p) })
		}
	}
}

func TestSpansWithWrongIndexes(t *testing.T) {
	add := func(field int, n int32) func([]byte) []byte { // changes all entries but the last one, which is checked
		return func(b []byte) []byte {
			for at := field; at < len(b)-8; at += 8 {
				binary.BigEndian.PutUint32(b[at:], binary.BigEndian.Uint32(b[at:])+uint32(n))
			}
			return b
		}
	}
	for name, change := range map[string]func([]byte) []byte{
		"right":         func(b []byte) []byte { return b },
		"missing":       nil,
		"cut":           func(b []byte) []byte { return b[:43] },
		"flipped":       fixture.Flip(41),
		"other offsets": add(0, -1),
		"other places":  add(4, 17),
	} {
		t.Run(name, func(t *testing.T) {
			dir, opts := t.TempDir(), options{topic: map[string]string{"index.interval.bytes": "300"}}
			s := openStore(t, dir, opts)
			p := s.log(t, "t-0")
			for i := range 90 {
				put(t, p, fmt.Sprintf("%0200d", i), "b", "c")
				if i%30 == 29 {
					if err := p.Roll(); err != nil {
						t.Fatal(err)
					}
				}
			}
			want, index := text(t, p), filepath.Join(dir, "t-0", layout.SegmentFile(90, layout.SuffixOffset))
			closeStore(t, s)
			if change != nil {
				fixture.EditFile(t, index, change)
			} else if err := os.Remove(index); err != nil {
				t.Fatal(err)
			}
			opts.readOnly = true
			if n := checkSpans(t, openStore(t, dir, opts).log(t, "t-0"), func() string { return want }); n < 20 {
				t.Errorf("only %d spans", n)
			}
		})
	}
}

func TestSpanFromSkipsOlderSegments(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "v"), 5: testbatch.Log(t, 5, 9, "v")})
	p := openStore(t, dir, options{}).log(t, "p-0")
	for since, want := range map[int64][2]int64{1004: {2, 5}, 1005: {5, 9}, 1009: {9, 9}} {
		if span, err := p.SpanFrom(2, since, 1<<20); err != nil || [2]int64{span.From, span.Next} != want {
			t.Errorf("since %d: %+v, %v, want %v", since, span, err, want)
		}
	}
}

// A batch that is left out because of its header must be verified.
func TestBatchesWithDamage(t *testing.T) {
	const attributes, control, maxTimestamp = 22, 0x20, 41 // positions in a batch, and a bit
	isOld := func(h *batch.Header) bool { return h.MaxTimestamp < 1000 }
	for _, c := range []struct {
		name      string
		batch, at int
		bit       byte
		from, to  int64
		want      string
	}{
		{"none", 0, 0, 0, 0, 6, "v0 v1 v4 v5"},
		{"looks like a marker", 1, attributes, control, 0, 6, "v0 error v4 v5"},
		{"looks old", 1, maxTimestamp, 2, 0, 6, "v0 error v4 v5"},
		{"aborted", 2, batch.HeaderSize + 6, 1, 0, 6, "v0 v1 error v4 v5"},
		{"before the range", 4, batch.HeaderSize - 4, 0x80, 5, 6, "v5"},
		{"after the range", 1, batch.HeaderSize + 6, 1, 0, 1, "v0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			batches := [][]byte{
				testbatch.Log(t, 0, 1, "v"), testbatch.Log(t, 1, 2, "v"), testbatch.Txn(t, 2, 1, 1),
				testbatch.Marker(t, 3, 1, batch.ControlAbort), testbatch.Log(t, 4, 5, "v"), testbatch.Log(t, 5, 6, "v"),
			}
			batches[c.batch][c.at] ^= c.bit
			dir := testbatch.Broker(t, map[int64][]byte{0: slices.Concat(batches...)})
			p := openStore(t, dir, options{isolation: txn.ReadCommitted}).log(t, "p-0")
			if _, err := p.ReadableEnd(); err != nil {
				t.Fatal(err)
			}
			if got := strings.Fields(batchesText(t, p, c.from, c.to, isOld)); strings.Join(got, " ") != c.want {
				t.Errorf("%v, want %s", got, c.want)
			}
		})
	}
}

// Zeros at the end of a sealed segment are preallocated space, unless offsets are missing.
func TestZerosBeforeNextSegment(t *testing.T) {
	for _, c := range []struct {
		zeros int
		next  int64
		want  string
	}{{100, 2, "v0\nv1\nv2\n"}, {0, 5, "v0\nv1\nv5\n"}, {100, 5, "v0\nv1\nerror\nv5\n"}} {
		first := append(testbatch.Log(t, 0, 2, "v"), make([]byte, c.zeros)...)
		dir := testbatch.Broker(t, map[int64][]byte{0: first, c.next: testbatch.Log(t, c.next, c.next+1, "v")})
		if got := batchesText(t, openStore(t, dir, options{}).log(t, "p-0"), 0, c.next+1, skipNothing); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// The zeros also cover the base offset of the second batch, which then seems to begin the log.
func TestZerosBeforeFirstBatch(t *testing.T) {
	log := testbatch.Log(t, 0, 3, "v")
	clear(log[:len(log)/3+8])
	p := openStore(t, testbatch.Broker(t, map[int64][]byte{0: log}), options{}).log(t, "p-0")
	if got := batchesText(t, p, 0, 3, skipNothing); !strings.HasPrefix(got, "error\n") {
		t.Errorf("%q", got)
	}
}
