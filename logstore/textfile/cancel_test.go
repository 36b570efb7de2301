package textfile_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// cancelingText is a text of which a third of all reads are canceled.
type cancelingText struct {
	textfile.Text
	random *rand.Rand
}

func (t cancelingText) Step() int64           { return 2000 } // so that reads cross sections
func (t cancelingText) Open() textfile.Stream { return cancelingStream{t.Text.Open(), t.random} }

func (t cancelingText) Part(from, to int64) textfile.Text {
	return cancelingText{t.Text.Part(from, to), t.random}
}

type cancelingStream struct {
	textfile.Stream
	random *rand.Rand
}

func (s cancelingStream) ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	if s.random.IntN(3) == 0 {
		return nil, context.Canceled
	}
	return s.Stream.ReadContext(ctx, pos, size)
}

// TestCanceledReads repeats each canceled read, as a mount does after a harmless signal. No text may come twice, or be
// left out.
func TestCanceledReads(t *testing.T) {
	log, text := testbatch.Log(t, 0, 3000, "line "), testbatch.Lines(0, 3000, "line ")
	for name, start := range map[string]func(size int64) int64{
		"from the start":       func(int64) int64 { return 0 },
		"from the end":         func(size int64) int64 { return size - int64(len(text)) },
		"from before the text": func(size int64) int64 { return size - int64(len(text)) - 12_345 },
	} {
		p := openBroker(t, map[int64][]byte{0: log}) // once it was read, its size is exact
		r := textfile.OpenText(cancelingText{textfile.TextOf(p.View(format.Values)), rand.New(rand.NewPCG(1, 2))})
		defer r.Close()
		pos, got := start(sizeOf(t, r)), ""
		for more := true; more && len(got) <= len(text); {
			b, err := r.ReadContext(t.Context(), pos+int64(len(got)), 1000)
			if errors.Is(err, context.Canceled) {
				continue
			} else if err != nil {
				t.Fatal(err)
			}
			got, more = got+string(b.B), len(b.B) > 0
			b.Release()
		}
		if got != text {
			t.Errorf("%s: got other text, of %d bytes; want %d", name, len(got), len(text))
		}
	}
}
