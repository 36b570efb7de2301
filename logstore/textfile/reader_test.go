package textfile_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// openBroker opens the partition p-0 of a broker, whose views have no exact sizes.
func openBroker(t *testing.T, segments map[int64][]byte) *logstore.Partition {
	t.Helper()
	return openDir(t, testbatch.Broker(t, segments))
}

// newBroker is like openBroker, for a log that the broker changes.
func newBroker(t *testing.T, log []byte) (*teststore.Broker, *logstore.Partition) {
	t.Helper()
	b := teststore.NewBroker(t, log)
	return b, openDir(t, b.Dir)
}

func openDir(t *testing.T, dir string) *logstore.Partition {
	t.Helper()
	s := teststore.Open(t, dir, logstore.Options{MeasureAtOnce: 1, DecodeBudget: 1 << 20})
	return teststore.Partition(t, s, "p-0")
}

// openLines opens a log with some segments, and returns its text.
func openLines(t *testing.T, segments, records int64) (r *textfile.Reader, text string) {
	t.Helper()
	logs := map[int64][]byte{}
	for i := range segments {
		logs[i*records] = testbatch.Log(t, i*records, (i+1)*records, "line ")
	}
	r = textfile.Open(openBroker(t, logs).View(format.Values))
	t.Cleanup(r.Close)
	return r, testbatch.Lines(0, segments*records, "line ")
}

func sizeOf(t *testing.T, r *textfile.Reader) int64 {
	t.Helper()
	size, err := r.SizeContext(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return size
}

func readAt(t *testing.T, r *textfile.Reader, pos int64, size int) string {
	t.Helper()
	b, err := r.ReadContext(t.Context(), pos, size)
	if err != nil {
		t.Fatalf("read at %d: %v", pos, err)
	}
	defer b.Release()
	return string(b.B)
}

// readAll reads from a position to the end of the text.
func readAll(t *testing.T, r *textfile.Reader, pos int64, size int) string {
	t.Helper()
	var all strings.Builder
	for {
		text := readAt(t, r, pos+int64(all.Len()), size)
		if text == "" {
			return all.String()
		}
		all.WriteString(text)
	}
}

// TestPositions reads at random positions, counted from the start and from the end.
func TestPositions(t *testing.T) {
	r, text := openLines(t, 5, 2000)
	size, random := sizeOf(t, r), rand.New(rand.NewPCG(1, 2))
	if size <= int64(2*len(text)) {
		t.Fatalf("the size is %d for %d bytes", size, len(text))
	}
	for range 300 {
		at, length := random.IntN(len(text)), 1+random.IntN(5000)
		want := text[at:min(at+length, len(text))]
		pos := int64(at)
		if random.IntN(2) == 0 {
			pos += size - int64(len(text))
		}
		if got := readAt(t, r, pos, length); got != want {
			t.Fatalf("%d bytes at %d of %d: %.40q, want %.40q", length, pos, size, got, want)
		}
	}
	for _, pos := range []int64{int64(len(text)), int64(len(text)/4096+8) * 4096, size} {
		if got := readAt(t, r, pos, 100); got != "" {
			t.Errorf("at %d, after the text of %d bytes: %q", pos, len(text), got)
		}
	}
	if got := sizeOf(t, r); got != size {
		t.Errorf("the size has changed from %d to %d", size, got)
	}
}

// TestAgain opens a file again after the log has grown.
func TestAgain(t *testing.T) {
	b, p := newBroker(t, testbatch.Log(t, 0, 1000, "line "))
	first := textfile.Open(p.View(format.Values))
	defer first.Close()
	before := sizeOf(t, first)
	b.Write(1000, testbatch.Log(t, 1000, 1500, "line "))
	if err := p.Refresh(); err != nil {
		t.Fatal(err)
	}
	again := first.Again()
	defer again.Close()
	size, grown := sizeOf(t, again), testbatch.Lines(1000, 1500, "line ")
	if want := before + int64(len(grown)); size != want || sizeOf(t, first) != want {
		t.Errorf("the sizes are %d and %d, want %d", size, sizeOf(t, first), want)
	}
	if got := readAll(t, again, before, 1000); got != grown {
		t.Errorf("new text: %d bytes, want %d", len(got), len(grown))
	}
}

// TestBeforeText reads from a position in the upper half that is before the text, as tail -c does if it wants
// more than there is.
func TestBeforeText(t *testing.T) {
	for _, size := range []int{100, 1 << 16} {
		r, text := openLines(t, 3, 1000)
		if got := readAll(t, r, sizeOf(t, r)-int64(len(text))-12_345, size); got != text {
			t.Errorf("reads of %d bytes get %d bytes, want %d", size, len(got), len(text))
		}
	}
}

// TestBackwards reads as tail -n does that wants more lines than there are: from the end down to position
// 0, and then forward from there.
func TestBackwards(t *testing.T) {
	r, text := openLines(t, 3, 1000)
	size := sizeOf(t, r)
	const block = 8192
	var found []byte
	for pos := size / block * block; pos >= 0; pos -= block {
		got := readAt(t, r, pos, int(min(block, size-pos)))
		if len(got) != int(min(block, size-pos)) {
			t.Fatalf("%d bytes at %d", len(got), pos)
		}
		found = append([]byte(got), found...)
		if zeros := bytes.Count(found, []byte{0}); zeros > 4*block { // enough of them
			found = found[zeros:]
		}
	}
	if got := strings.TrimLeft(string(found), "\x00"); got != text {
		t.Errorf("backwards: %d bytes, want %d", len(got), len(text))
	}
	if got := readAll(t, r, 0, block); got != text {
		t.Errorf("then forward: %d bytes, want %d", len(got), len(text))
	}
}

// TestAcrossMiddle reads a text from the start that has grown beyond the middle of the announced size. A
// program may read a position twice.
func TestAcrossMiddle(t *testing.T) {
	const before, after = 100, 300_000 // the announced size must be small even if no sample is taken in time
	b, p := newBroker(t, testbatch.Log(t, 0, before, "line "))
	r := textfile.Open(p.View(format.Values))
	defer r.Close()
	middle := int(sizeOf(t, r) / 2)
	b.Write(before, testbatch.Log(t, before, after, "line "))
	if err := p.Refresh(); err != nil {
		t.Fatal(err)
	}
	text := testbatch.Lines(0, after, "line ")
	if len(text) < 2*middle {
		t.Fatalf("the text has only %d bytes", len(text))
	}
	const size = 100_000
	for pos := 0; pos < len(text); pos += size {
		want := text[pos:min(pos+size, len(text))]
		if first, again := readAt(t, r, int64(pos), size), readAt(t, r, int64(pos), size); first != want || again != want {
			t.Fatalf("at %d: %.20q, then %.20q, want %.20q", pos, first, again, want)
		}
	}
}

// TestGrows appends records while a program waits for them at the end of the announced size, and another
// one at the end of the text.
func TestGrows(t *testing.T) {
	b, p := newBroker(t, testbatch.Log(t, 0, 1000, "old"))
	fromEnd, fromStart := textfile.Open(p.View(format.Values)), textfile.Open(p.View(format.Values))
	defer fromEnd.Close()
	defer fromStart.Close()
	end := sizeOf(t, fromEnd)
	pos := int64(len(readAll(t, fromStart, 0, 1000)))
	log := testbatch.Log(t, 0, 1000, "old")
	for next := int64(1000); next < 1010; next += 2 {
		log = append(log, testbatch.Log(t, next, next+2, "new")...)
		fixture.WriteFile(t, b.Path(0), log)
		if err := p.Refresh(); err != nil {
			t.Fatal(err)
		}
		want := testbatch.Lines(next, next+2, "new")
		if got := sizeOf(t, fromEnd) - end; got != int64(len(want)) {
			t.Errorf("the size has grown by %d, want %d", got, len(want))
		}
		if got := readAt(t, fromEnd, end, 1000); got != want {
			t.Errorf("at the end of the size: %q, want %q", got, want)
		}
		if got := readAt(t, fromStart, pos, 1000); got != want {
			t.Errorf("at the end of the text: %q, want %q", got, want)
		}
		end, pos = end+int64(len(want)), pos+int64(len(want))
	}
}

// TestTruncated checks that a program at the end gets the records that a broker appends after it has
// truncated its log.
func TestTruncated(t *testing.T) {
	b, p := newBroker(t, testbatch.Log(t, 0, 1000, "old"))
	r := textfile.Open(p.View(format.Values))
	defer r.Close()
	end := sizeOf(t, r)
	log := testbatch.Log(t, 0, 500, "old")
	for next := int64(500); next < 1100; next += 100 {
		fixture.WriteFile(t, b.Path(0), log)
		if err := p.Refresh(); err != nil {
			t.Fatal(err)
		}
		sizeOf(t, r) // as tail -f does
		log = append(log, testbatch.Log(t, next, next+100, "new")...)
		fixture.WriteFile(t, b.Path(0), log)
		if err := p.Refresh(); err != nil {
			t.Fatal(err)
		}
		grown := sizeOf(t, r) - end
		want := testbatch.Lines(next, next+100, "new")
		if got := readAt(t, r, end, 10_000); got != want || grown != int64(len(want)) {
			t.Fatalf("from offset %d: %.60q, want %.60q; the size has grown by %d", next, got, want, grown)
		}
		end += grown
	}
}

// TestDeletedRecords reads the end of a log whose first segments are deleted meanwhile.
func TestDeletedRecords(t *testing.T) {
	s := teststore.Open(t, t.TempDir(), logstore.Options{MeasureAtOnce: 1, ByHand: true})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "2000"})
	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprint("line ", i))
		teststore.Produce(t, p, lines[i])
	}
	r := textfile.Open(p.View(format.JSONL))
	defer r.Close()
	size := sizeOf(t, r)
	all := readAll(t, r, size-20_000, 1000)
	if _, err := p.DeleteRecords(450); err != nil {
		t.Fatal(err)
	}
	got := readAll(t, r, size-20_000, 1000)
	if n := strings.Count(got, "\n"); n != 50 || !strings.HasSuffix(all, got) {
		t.Errorf("%d lines of the last 50", n)
	}
}

// TestDamageBackwards checks that a program that reads backwards gets an error for a damaged batch.
func TestDamageBackwards(t *testing.T) {
	log := testbatch.Log(t, 0, 2000, "line ")
	log[bytes.Index(log, []byte("line 1500"))] ^= 1
	r := textfile.Open(openBroker(t, map[int64][]byte{0: log}).View(format.Values))
	defer r.Close()
	const block = 4096
	var err error
	for pos := sizeOf(t, r) - block; err == nil; pos -= block {
		var b *view.Bytes
		if b, err = r.ReadContext(t.Context(), pos, block); err == nil {
			if bytes.Contains(b.B, []byte("line 1499\n")) || len(b.B) < block {
				t.Fatalf("%d bytes at %d, but no error", len(b.B), pos)
			}
			b.Release()
		}
	}
	if !batch.IsCorruption(err) {
		t.Error(err)
	}
}
