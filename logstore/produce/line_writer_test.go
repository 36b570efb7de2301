package produce

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A refused request is reported with the numbers of its lines. They count all lines that the program
// has written, but not twice if it writes the same lines again.
func TestRefusedLines(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"max.message.bytes": "200000"})
	w := NewLineWriter(p, format.TSV)
	long := strings.Repeat("k\tv\n", pieceBytes/4)
	afterLong := int64(8 + pieceBytes/4)
	for _, c := range []struct {
		write          string
		line, from, to int64 // 0 if the lines are stored
	}{
		{"k\t1\n", 0, 0, 0},
		{"bad\n", 2, 2, 2},
		{"bad\n", 3, 3, 3},
		{"k\t2\n", 0, 0, 0},
		{"k\t3\nk\t4\nbad\nk\t5\n", 7, 5, 8},
		{long, 0, 0, 0},
		{"k\t8\nbad\n", afterLong + 2, afterLong + 1, afterLong + 2},
		{"k\t8\nbad\nk\t9\n", afterLong + 2, afterLong + 1, afterLong + 3},
		{"k\t6\nk\t7\nbad\nk", afterLong + 6, afterLong + 4, afterLong + 7},
	} {
		want := p.Refused()
		_, err := w.Write([]byte(c.write))
		if c.line > 0 {
			want = &partition.RefusedLine{Format: "tsv", Line: c.line, From: c.from, To: c.to, Cause: "invalid line: byte 4: missing tab between key and value"}
		}
		if diff := cmp.Diff(want, p.Refused()); diff != "" || (err != nil) != (c.line > 0) {
			t.Fatalf("%.20q: %v\n%s", c.write, err, diff)
		}
	}
	want := "k\t1\nk\t2\n" + long
	if got := text(t, p, format.TSV); got != want {
		t.Errorf("the log has %.100q…, %d bytes, want %d", got, len(got), len(want))
	}
}

// A logger that keeps a refused line in its buffer goes on, but only after it has got the error for that line.
func TestBadLineStaysInBuffer(t *testing.T) {
	p, _ := newProducer(t, nil)
	w := NewLineWriter(p, format.TSV)
	for _, c := range []struct {
		write string
		taken int
	}{
		{"bad\n", 0},
		{"bad\n", 0},
		{"bad\nk\t1\n", 8},
		{"bad\n", 0},
		{"bad\nworse\n", 0},
		{"worse\nk\t2\n", 0},
		{"k\t3\n", 4},
		{"bad\n", 0},
		{"bad\n", 0},
		{"bad\n", 0},
		{"bad\n", 0},
		{"bad\nworse\n", 0},
		{"bad\nworse\nk\t4\n", 14},
		{"bad\nk\tcut", 0}, // the program may drop text after this
		{"bad\nk\tcut off\n", 0},
		{"bad\nk\tcut off\nk\t5\n", 18},
	} {
		n, err := w.Write([]byte(c.write))
		if n != c.taken || (err == nil) != (n == len(c.write)) {
			t.Fatalf("%q: %d, %v, want %d", c.write, n, err, c.taken)
		}
	}
	if got := text(t, p, format.TSV); got != "k\t1\nk\t3\nk\t4\nk\t5\n" {
		t.Errorf("the log has %q", got)
	}
}

// A compacted topic refuses values without keys, and its status has the line.
func TestValuesForCompactedTopic(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"cleanup.policy": "compact"})
	w := NewLineWriter(p, format.Values)
	for _, c := range []struct {
		write          string
		line, from, to int64
	}{{"one\ntwo\n", 1, 1, 2}, {"three\n", 3, 3, 3}} {
		_, err := w.Write([]byte(c.write))
		want := &partition.RefusedLine{Format: "values", Line: c.line, From: c.from, To: c.to, Cause: "invalid record: it has no key, and the topic's cleanup.policy is compact"}
		if diff := cmp.Diff(want, p.Refused()); diff != "" || !errors.Is(err, config.ErrInvalidRecord) {
			t.Errorf("%q: %v\n%s", c.write, err, diff)
		}
	}
	write(t, w, "fo")
	if _, err := w.Write([]byte("ur\nfive\n")); err == nil || p.Refused().Line != 4 || w.Pending() {
		t.Errorf("a line in two parts: %v, refused %+v", err, p.Refused())
	}
}

// If the log can't be rolled in the middle of a request, Write returns how much was stored. The rest
// can be written again.
func TestPartlyStoredRequest(t *testing.T) {
	p, d := newProducer(t, map[string]string{"segment.bytes": "20000"})
	request := strings.Repeat(strings.Repeat("y", 99)+"\n", 500)
	failOn(d, "Create", syscall.ENOSPC)
	w := NewLineWriter(p, format.Values)
	n, err := w.Write([]byte(request))
	if !errors.Is(err, syscall.ENOSPC) || n == 0 || n%100 != 0 || p.EndOffset() != int64(n/100) {
		t.Fatalf("wrote %d, end %d, %v", n, p.EndOffset(), err)
	}
	if n, err := w.Write([]byte(request[n:])); !errors.Is(err, syscall.ENOSPC) || n != 0 {
		t.Fatalf("the rest: %d, %v", n, err)
	}
	d.Fail(nil)
	write(t, w, request[n:])
	if got := text(t, p, format.Values); got != request {
		t.Fatalf("%d bytes, want %d", len(got), len(request))
	}
}

// Java sends its whole buffer again, even if a short write has stored a part of it.
func TestPartlyStoredBufferComesAgain(t *testing.T) {
	p, d := newProducer(t, map[string]string{"segment.bytes": "20000"})
	var buffer []byte
	for i := range 500 {
		buffer = fmt.Appendf(buffer, "%099d\n", i)
	}
	failOn(d, "Create", syscall.ENOSPC)
	w := NewLineWriter(p, format.Values)
	for range 2 {
		n, _ := w.Write(buffer)
		if _, err := w.Write(buffer[n:]); n == 0 || !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("after %d bytes: %v", n, err)
		}
	}
	d.Fail(nil)
	write(t, w, string(buffer))
	if got := text(t, p, format.Values); got != string(buffer) {
		t.Errorf("%d bytes, want %d", len(got), len(buffer))
	}
}

// Text that is dropped as the rest of a lost line fails the close, if no newline comes.
func TestDroppedTextFailsFlush(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"max.message.bytes": "200"})
	w := NewLineWriter(p, format.Values)
	_, refused := w.Write([]byte(strings.Repeat("x", 300)))
	write(t, w, "more")
	if err := w.Flush(); refused == nil || !errors.Is(err, ErrTooLarge) || p.EndOffset() != 0 {
		t.Errorf("%v, %v, and %d records", refused, err, p.EndOffset())
	}
}

// If writing the end of a line fails, Flush doesn't store its beginning.
func TestIncompleteLineIsNotFlushed(t *testing.T) {
	p, d := newProducer(t, nil)
	w := NewLineWriter(p, format.Values)
	write(t, w, "one\nhel")
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "WriteAt" && strings.HasSuffix(op.Path, layout.SuffixLog) {
			return errors.Join(memdisk.ErrShort, syscall.ENOSPC)
		}
		return nil
	})
	if _, err := w.Write([]byte("lo\n")); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	d.Fail(nil)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	if got := text(t, p, format.Values); got != "one\n" {
		t.Fatalf("stored %q", got)
	}
}

// A line that is too long is dropped up to its end, and the next line is a record again, even if
// writes fail in between.
func TestLinesAfterTooLongLine(t *testing.T) {
	p, d := newProducer(t, map[string]string{"max.message.bytes": "200"})
	w := NewLineWriter(p, format.Values)
	write := func(text string, want error) {
		t.Helper()
		if _, err := w.Write([]byte(text)); !errors.Is(err, want) {
			t.Fatalf("%q: %v, want %v", text, err, want)
		}
	}
	write(strings.Repeat("x", 150), nil)
	write("\n", ErrTooLarge) // 150 bytes and a header of 61 bytes
	write("one\n", nil)
	write(strings.Repeat("z", 150), nil)
	write("tail of z\nzero\n", ErrTooLarge)
	write("tail of z\nzero\n", ErrTooLarge) // the program only learned that less was written
	write(strings.Repeat("y", 500), ErrTooLarge)
	failOn(d, "WriteAt", syscall.ENOSPC)
	write("tail of y\ntwo\n", syscall.ENOSPC)
	d.Fail(nil)
	write("tail of y\ntwo\n", nil)
	if got := text(t, p, format.Values); got != "one\ntwo\n" {
		t.Errorf("%q", got)
	}
}

// A line of records.jsonl can be written again, however long a schema has made its field "decoded".
func TestLongDecodedField(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"max.message.bytes": "200"})
	for field, want := range map[string]error{"decoded": nil, "topic": ErrTooLarge} {
		w := NewLineWriter(p, format.JSONL)
		line := `{"value":"v","headers":[],"` + field + `":{"value":"` + strings.Repeat("x", 20000) + "\"}}\n"
		var err error
		for piece := range slices.Chunk([]byte(line), 30) {
			if _, err = w.Write(piece); err != nil {
				break
			}
		}
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", field, err, want)
		}
	}
	if got := text(t, p, format.Values); got != "v\n" {
		t.Errorf("%q", got)
	}
}

// Short lines are never refused because the batches that are made of them exceed a limit.
func TestBatchesStayWithinLimits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var lines strings.Builder
	for range 5000 {
		value := make([]byte, random.IntN(500))
		for i := range value {
			value[i] = byte(random.Uint32()) // compression makes these longer
		}
		fmt.Fprintf(&lines, `{"timestamp":%d,"value":%s}`+"\n", random.Int64N(1<<30), format.AppendJSONBytes(nil, value))
	}
	for _, codec := range []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"} {
		for _, limit := range []string{"max.message.bytes", "segment.bytes"} {
			p, _ := newProducer(t, map[string]string{limit: "4000", "compression.type": codec})
			if _, err := NewLineWriter(p, format.JSONL).Write([]byte(lines.String())); err != nil || p.EndOffset() != 5000 {
				t.Errorf("%s, %s: %d records, %v", codec, limit, p.EndOffset(), err)
			}
		}
	}
}

// A program that drops its buffers goes on when a full disk has passed, even if all of them begin alike. Those of jq begin
// with the newline of the line that didn't fit.
func TestBuffersThatBeginAlike(t *testing.T) {
	for _, end := range []string{"", "cut"} {
		p, d := newProducer(t, nil)
		w := NewLineWriter(p, format.Values)
		write(t, w, "first\nhalf")
		failOn(d, "WriteAt", syscall.ENOSPC)
		for i := range 3 {
			if _, err := fmt.Fprintf(w, "\nlost %d\n%s", i, end); !errors.Is(err, syscall.ENOSPC) {
				t.Fatal(err)
			}
		}
		d.Fail(nil)
		write(t, w, "\nlast\n")
		if got := strings.Fields(text(t, p, format.Values)); !slices.Equal(got, []string{"first", "last"}) {
			t.Errorf("with the end %q, the log has %q", end, got)
		}
	}
}

// TestRefusedAfterRepeatedWrite checks that the status names only lines that are still lost after Python has repeated its buffer.
func TestRefusedAfterRepeatedWrite(t *testing.T) {
	const missingTab = "invalid line: byte 4: missing tab between key and value"
	for text, want := range map[string][3]int64{
		"k\t1\nbad\nk\t3\n":            {2, 2, 2},
		"k\t1\nbad\nbad\nk\t4\n":       {2, 2, 3},
		"bad\nk\t2\nk\t3\nbad\nk\t5\n": {4, 4, 4},
	} {
		p, _ := newProducer(t, nil)
		w := NewLineWriter(p, format.TSV)
		for range 3 {
			if _, err := w.Write([]byte(text)); err == nil {
				break
			}
			text += "k\tmore\n"
		}
		if diff := cmp.Diff(&partition.RefusedLine{Format: "tsv", Line: want[0], From: want[1], To: want[2], Cause: missingTab}, p.Refused()); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}

// TestRefusedIsWithdrawn checks that the status names no line once a repeated write has stored all, unless it is that of
// another writer.
func TestRefusedIsWithdrawn(t *testing.T) {
	for _, hasOther := range []bool{false, true} {
		p, _ := newProducer(t, map[string]string{"cleanup.policy": "compact"})
		w := NewLineWriter(p, format.Values)
		if _, err := w.Write([]byte("one\ntwo\n")); err == nil {
			t.Fatal("a line without a key was stored")
		}
		if hasOther {
			_, _ = NewLineWriter(p, format.TSV).Write([]byte("bad\n")) // the status has the error
		}
		p.Env.Config.Store(new(config.NewTopic(nil, nil, batch.CodecNone)))
		if _, err := w.Write([]byte("one\ntwo\n")); err != nil || (p.Refused() != nil) != hasOther {
			t.Errorf("with another writer: %t: %v, refused %+v", hasOther, err, p.Refused())
		}
	}
}
