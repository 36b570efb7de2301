package produce

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/base/usertext"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

// testHost lets a writer keep up to limit bytes.
type testHost struct {
	limit, held int
	warnings    []string
}

var errHost = errors.New("the host has no memory")

func (h *testHost) Hold(size int) error {
	if size > h.limit {
		return errHost
	}
	h.held = size
	return nil
}

func (h *testHost) Warn(line int64, message, _ string) {
	h.warnings = append(h.warnings, fmt.Sprint(line, ": ", message))
}

// writeInPieces writes a text with requests of a size, and closes the writer.
func writeInPieces(w *LineWriter, text string, size int) error {
	for piece := range slices.Chunk([]byte(text), size) {
		if _, err := w.Write(piece); err != nil {
			return err
		}
	}
	return w.Flush()
}

// A byte order mark, CRLF and blank lines make no difference in TSV and JSONL. Lines keep their numbers in messages.
func TestSavedFilesAreLikeCleanOnes(t *testing.T) {
	for f, lines := range map[format.Format][2]string{
		format.TSV: {"a\tone", "b\ttwo"}, format.JSONL: {`{"key":"a","value":"one"}`, `{"key":"b","value":"two"}`},
	} {
		for _, layout := range []string{"\ufeff%s\n%s\n", "%s\r\n%s\r\n", "%s\r\n%s\r", "\n%s\n \n\n%s\n\n", "\ufeff\r\n%s\r\n\ufeff%s\r\n\r\n  "} {
			for _, size := range []int{1, 2, 1000} {
				p, _ := newProducer(t, nil)
				err := writeInPieces(NewLineWriter(p, f), fmt.Sprintf(layout, lines[0], lines[1]), size)
				if got := text(t, p, format.TSV); got != "a\tone\nb\ttwo\n" || err != nil {
					t.Errorf("%s as %q in writes of %d bytes: got %q, %v", f, layout, size, got, err)
				}
			}
		}
	}
}

func TestBlankLinesHaveNumbers(t *testing.T) {
	p, _ := newProducer(t, nil)
	if err := writeInPieces(NewLineWriter(p, format.TSV), "\n\na\tb\n\nbad\n", 6); err == nil || p.Refused().Line != 5 {
		t.Errorf("got %v, want line 5", err)
	}
}

func TestKeyWithByteOrderMarkIsCopied(t *testing.T) {
	from, _ := newProducer(t, nil)
	to, _ := newProducer(t, nil)
	write(t, NewLineWriter(from, format.JSONL), `{"key":"\ufeffk","value":"\ufeffv\r"}`+"\n")
	write(t, NewLineWriter(to, format.TSV), text(t, from, format.TSV))
	if got, want := text(t, to, format.JSONL), text(t, from, format.JSONL); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TSV and JSONL refuse UTF-16 with a byte order mark. Plain lines are stored.
func TestUTF16(t *testing.T) {
	for _, input := range []string{"\xff\xfek\x00\t\x00v\x00\n\x00l\x00\t\x00w\x00\n\x00", "\xfe\xff\x00k\x00\t\x00v\x00\n\x00l\x00\t\x00w\x00\n"} {
		p, _ := newProducer(t, nil)
		w, refused := NewLineWriter(p, format.TSV), 0
		for piece := range slices.Chunk([]byte(input), 3) { // a loop that ignores errors
			if _, err := w.Write(piece); errors.Is(err, usertext.ErrEncoding) && errors.Is(err, format.ErrInvalidLine) {
				refused++
			}
		}
		if err := w.Flush(); err != nil || refused == 0 || p.EndOffset() != 0 {
			t.Errorf("%q in write.tsv: %d writes refused, %d records, %v", input, refused, p.EndOffset(), err)
		}
		err := writeInPieces(NewLineWriter(p, format.Values), input, 3)
		if err != nil || !strings.HasPrefix(text(t, p, format.Values), input) {
			t.Errorf("%q in write: %v", input, err)
		}
	}
}

// The error for a timestamp in the far future names its likely unit.
func TestTimestampUnit(t *testing.T) {
	p, _ := newProducer(t, nil)
	if _, err := NewLineWriter(p, format.JSONL).Write([]byte(`{"value":"v","timestamp":1800000000000000}` + "\n")); err == nil || !strings.Contains(err.Error(), "microseconds") {
		t.Errorf("microseconds: %v", err)
	}
}

// max.message.bytes applies after compression, whatever the file and the size of the writes.
func TestLargeBeforeCompression(t *testing.T) {
	fixture.Long(t)
	for size, fits := range map[int]bool{100_000: true, 16 << 20: true, 16<<20 + 1: false} {
		value := strings.Repeat("x", size)
		p, _ := newProducer(t, map[string]string{"max.message.bytes": "10000", "compression.type": "zstd"})
		blob := NewValueWriter(p, nil)
		_, err := blob.Write([]byte(value))
		for name, err := range map[string]error{
			"blob":      errors.Join(err, blob.Flush()),
			"one write": writeInPieces(NewLineWriter(p, format.Values), value+"\n", size+1),
			"pieces":    writeInPieces(NewLineWriter(p, format.Values), value+"\n", 40_000),
			"tsv":       writeInPieces(NewLineWriter(p, format.TSV), `\N`+"\t"+value+"\n", 40_000),
			"jsonl":     writeInPieces(NewLineWriter(p, format.JSONL), `{"value":"`+value+`"}`+"\n", 40_000),
		} {
			if fits && err != nil || !fits && !errors.Is(err, ErrTooLarge) {
				t.Errorf("%d bytes, %s: %v", size, name, err)
			}
		}
		if want := map[bool]int64{true: 5}[fits]; p.EndOffset() != want {
			t.Errorf("%d bytes: %d records, want %d", size, p.EndOffset(), want)
		}
	}
}

// If the host refuses memory, nothing of the write is stored, and it can be repeated.
func TestHostLimitsUnfinishedLines(t *testing.T) {
	for _, end := range []string{"and too long", strings.Repeat("x", pieceBytes)} {
		p, _ := newProducer(t, nil)
		w, host := NewLineWriter(p, format.Values), &testHost{limit: 10}
		w.SetHost(Host{Hold: host.Hold, Warn: host.Warn})
		write(t, w, "a long line that ends here\nbegun")
		if _, err := w.Write([]byte(" one\ntwo\n" + end)); !errors.Is(err, errHost) || host.held != len("begun") || p.EndOffset() != 1 {
			t.Errorf("got %v and %d records, and the writer holds %d bytes", err, p.EndOffset(), host.held)
		}
		host.limit = len(end)
		write(t, w, " one\ntwo\n"+end)
		write(t, w, ".\n")
		if got := text(t, p, format.Values); got != "a long line that ends here\nbegun one\ntwo\n"+end+".\n" || host.held != 0 {
			t.Errorf("the log has %.100q, and the writer holds %d bytes", got, host.held)
		}
	}
}

// A program ignores that memory was refused, and writes the rest of its line.
func TestLineWithGapIsRefused(t *testing.T) {
	for _, begun := range []string{"", "begun"} {
		for _, rest := range [][]string{{"\n"}, {"end\n"}, {"more", "end\n"}} {
			p, _ := newProducer(t, nil)
			w := NewLineWriter(p, format.Values)
			host := &testHost{limit: 10}
			w.SetHost(Host{Hold: host.Hold})
			write(t, w, "first\n"+begun)
			for _, piece := range append([]string{"a part that is too long"}, rest...) {
				if _, err := w.Write([]byte(piece)); errors.Is(err, errHost) == (piece == "more") {
					t.Errorf("%q after %q: got %v", piece, begun, err)
				}
			}
			write(t, w, "next\n")
			if got := text(t, p, format.Values); got != "first\nnext\n" {
				t.Errorf("%q, a gap and %q: the log has %q", begun, rest, got)
			}
		}
	}
}

// A value that doesn't compress well enough fails in a write, because shells ignore the error of close(2).
func TestLargeAfterCompression(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"max.message.bytes": "10000", "compression.type": "zstd"})
	value, rng := bytes.Repeat([]byte("x"), 230_000), fixture.Rand(1)
	for i := range value[205_000:] {
		value[205_000+i] = byte(' ' + rng.IntN(95))
	}
	for name, w := range map[string]io.Writer{"write": NewLineWriter(p, format.Values), "write.blob": NewValueWriter(p, nil)} {
		var err error
		for piece := range slices.Chunk(value, 4096) {
			_, failed := w.Write(piece)
			err = errors.Join(err, failed)
		}
		if !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: the writes returned %v", name, err)
		}
	}
}

// A last line without a newline is stored. It gets a warning if whole lines came before. Each | stands for a Flush.
func TestInputEndsWithinLine(t *testing.T) {
	for input, want := range map[string]string{"a": "", "a\nb\n": "", "a|b": "", "a\nb\nc": "3: the input ends within a line"} {
		p, _ := newProducer(t, nil)
		w, host := NewLineWriter(p, format.Values), &testHost{limit: 10}
		w.SetHost(Host{Hold: host.Hold, Warn: host.Warn})
		for part := range strings.SplitSeq(input, "|") {
			if err := writeInPieces(w, part, 3); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.Join(host.warnings, "|"); got != want || p.EndOffset() != int64(len(input)+1)/2 {
			t.Errorf("%q: %d records, warnings %q", input, p.EndOffset(), got)
		}
	}
}
