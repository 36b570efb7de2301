package storetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// openView is a view that is read while the log changes.
type openView struct {
	r    textReader
	p    *logstore.Partition
	pos  int64
	last int64 // the offset of the record that was read last
	rest string
	size int64
}

// openRandomView opens all records of a log, or those from an offset on.
func openRandomView(p *logstore.Partition, random *rand.Rand) *openView {
	start := p.LogStartOffset()
	from := start + random.Int64N(p.EndOffset()-start+1)
	if random.IntN(2) == 0 {
		from = 0
	}
	f := []format.Format{format.Values, format.TSV}[random.IntN(2)]
	return &openView{r: openEither(random, p.Select(f, view.From(from))), p: p, last: max(from, start) - 1}
}

// read reads some bytes, and checks the records that end in them. It returns false at the end of the text. A line
// consists of the offset of its record, a key, and padding.
func (v *openView) read(t *testing.T, size int) bool {
	t.Helper()
	end := v.p.EndOffset()
	b, err := v.r.Read(v.pos, size)
	if err != nil {
		t.Fatalf("read at %d: %v", v.pos, err)
	}
	defer b.Release()
	v.pos += int64(len(b.B))
	lines := strings.SplitAfter(v.rest+string(b.B), "\n")
	v.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if _, value, ok := strings.Cut(line, "\t"); ok { // in records.tsv
			line = value
		}
		var offset int64
		var key int
		if _, err := fmt.Sscanf(line, "%d %d", &offset, &key); err != nil || line != positionLine(offset, key) {
			t.Fatalf("%q isn't the line of a record: %v", line, err)
		}
		if offset <= v.last {
			t.Fatalf("offset %d comes after %d", offset, v.last)
		}
		v.checkSkipped(t, offset)
		v.last = offset
	}
	if len(b.B) == 0 {
		v.checkSkipped(t, end)
	}
	return len(b.B) > 0
}

// checkSkipped checks that the log has no records between the one that was read last and an offset.
func (v *openView) checkSkipped(t *testing.T, to int64) {
	t.Helper()
	if v.last+1 >= to {
		return
	}
	o := v.p.Offsets(v.last + 1)
	defer o.Close()
	if o.Next() && o.Offset() < to || o.Err() != nil {
		t.Fatalf("nothing came between the offsets %d and %d, but the log has %d, %v", v.last, to, o.Offset(), o.Err())
	}
}

// checkSize checks that the view hasn't become shorter.
func (v *openView) checkSize(t *testing.T) {
	t.Helper()
	size, err := v.r.SizeContext(t.Context())
	if err != nil || size < v.size {
		t.Fatalf("a view of %d bytes has %d now, %v", v.size, size, err)
	}
	v.size = size
}

// finish reads the view to its end, and closes it. The log must have the newest record of each key, unless that
// was deleted.
func (v *openView) finish(t *testing.T, newest map[int]int64) {
	t.Helper()
	defer v.r.Close()
	for more := true; more; {
		more = v.read(t, 2000)
	}
	for key, offset := range newest {
		if _, err := v.p.Locate(offset); err != nil && offset >= v.p.LogStartOffset() {
			t.Errorf("offset %d, the newest of key %d: %v", offset, key, err)
		}
	}
	if v.rest != "" {
		t.Errorf("%q is left at the end", v.rest)
	}
}

func positionLine(offset int64, key int) string {
	return fmt.Sprintf("%d %d %s\n", offset, key, strings.Repeat("x", int(offset*7%50)))
}

// TestReadersThroughEverything keeps readers open while segments roll, records are deleted, and the
// log is cleaned. They get each record that still exists when they reach it, once, complete and in
// order. A view never becomes shorter for them.
//
// Removed records leave gaps in an open view. Its size includes them, and a sequential reader skips them. The remaining
// records of a cleaned segment get later positions, in the same order.
func TestReadersThroughEverything(t *testing.T) {
	for seed := range fixture.Size[uint64](1, 6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			readThroughEverything(t, fixture.Rand(seed))
		})
	}
}

func readThroughEverything(t *testing.T, random *rand.Rand) {
	s := openStore(t, t.TempDir(), logstore.Options{MeasureAtOnce: 1})
	p := teststore.NewTopic(t, s, "p", map[string]string{
		"cleanup.policy": "compact,delete", "segment.bytes": "3000", "index.interval.bytes": "200", "min.cleanable.dirty.ratio": "0",
		"compression.type": []string{"none", "zstd"}[random.IntN(2)],
	})
	newest := map[int]int64{}
	var views []*openView
	for range 1500 {
		switch n := random.IntN(100); {
		case n < 50:
			appendKeyed(t, p, random, newest)
		case n < 53 && len(views) < 8:
			views = append(views, openRandomView(p, random))
		case n < 54 && len(views) > 0:
			i := random.IntN(len(views))
			views[i].finish(t, newest)
			views = append(views[:i], views[i+1:]...)
		case n < 56:
			if _, err := p.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		case n < 57:
			if _, err := p.DeleteRecords(p.LogStartOffset() + random.Int64N(p.EndOffset()-p.LogStartOffset()+1)/4); err != nil {
				t.Fatal(err)
			}
		case n < 59:
			if _, err := p.View(format.TSV).IsExact(t.Context()); err != nil { // as status.json does
				t.Fatal(err)
			}
		case len(views) > 0:
			v := views[random.IntN(len(views))]
			v.read(t, 1+random.IntN(3000))
			if random.IntN(2) == 0 {
				v.checkSize(t)
			}
		}
	}
	for _, v := range views {
		v.finish(t, newest)
	}
}

// textReader is a view.Reader or a textFile.
type textReader interface {
	Read(pos int64, size int) (*view.Bytes, error)
	SizeContext(ctx context.Context) (int64, error)
	Close()
}

// textFile is a view as a file.
type textFile struct{ *textfile.Reader }

func (f textFile) Read(pos int64, size int) (*view.Bytes, error) {
	return f.ReadContext(context.Background(), pos, size)
}

func openEither(random *rand.Rand, v *view.View) textReader {
	if random.IntN(2) == 0 {
		return v.Open()
	}
	return textFile{textfile.Open(v)}
}

func appendKeyed(t *testing.T, p *logstore.Partition, random *rand.Rand, newest map[int]int64) {
	t.Helper()
	records := make([]format.ProducerRecord, 1+random.IntN(10))
	for i := range records {
		offset, key := p.EndOffset()+int64(i), random.IntN(50)
		records[i] = format.ProducerRecord{Timestamp: -1, Key: fmt.Append(nil, key), Value: []byte(strings.TrimSuffix(positionLine(offset, key), "\n"))}
		newest[key] = offset
	}
	if _, err := p.Append(records...); err != nil {
		t.Fatal(err)
	}
}

// TestReadersGoOn reads a log in every way while its first records are deleted.
func TestReadersGoOn(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir(), logstore.Options{MaxOpenFiles: 2})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "1000", "file.delete.delay.ms": "0", "index.interval.bytes": "100"})
	const records = 2000
	for i := range records {
		teststore.Produce(t, p, fmt.Sprintf("%08d", i))
	}
	view := p.View(format.Values).Open()
	defer view.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for before := int64(0); before < records-10; before += 61 {
			if _, err := p.DeleteRecords(before); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	var pos, last int64 = 0, -1
	for last < records-1 {
		start := p.LogStartOffset()
		b, err := view.Read(pos, 9*10)
		if err != nil {
			t.Fatal(err)
		}
		pos += int64(len(b.B))
		for line := range strings.Lines(string(b.B)) {
			var n int64
			if _, err := fmt.Sscanf(line, "%08d\n", &n); err != nil || n <= last {
				t.Fatalf("%q comes after %d: %v", line, last, err)
			}
			last = n
		}
		b.Release()
		if _, err := p.Locate(start); err != nil && (!errors.Is(err, layout.ErrNoRecord) || p.LogStartOffset() <= start) {
			t.Fatalf("offset %d: %v", start, err)
		}
		if _, err := p.OffsetForTime(0); err != nil {
			t.Fatal(err)
		}
		if _, err := p.Earliest(); err != nil {
			t.Fatal(err)
		}
		if _, err := p.View(format.JSONL).SizeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		o, n := p.Offsets(start), int64(-1)
		for o.Next() {
			n = o.Offset()
		}
		o.Close()
		if n != records-1 || o.Err() != nil {
			t.Fatalf("offsets end at %d: %v", n, o.Err())
		}
	}
	<-done
}
