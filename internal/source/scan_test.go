package source_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/view"
)

// scannedLog has one batch in each part, with two offsets. A nil batch can't be decoded.
type scannedLog struct {
	source.Reader
	batches [][]byte
	start   int64
}

func (l *scannedLog) Read(_ context.Context, only view.Selection, _ int) (source.Part, error) {
	i := only.From / 2
	if i >= int64(len(l.batches)) {
		return source.Part{Next: only.From}, nil
	}
	decode := func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return func(yield func(*batch.Records, error) bool) {
			if l.batches[i] == nil {
				yield(nil, errors.New("damage"))
				return
			}
			yield(&d.Records, d.Decoder.Decode(l.batches[i], &d.Records))
		}
	}
	return source.Part{Next: 2 * (i + 1), LogStart: l.start, Batches: decode}, nil
}

// TestScan: a scan yields only the selected records that the log still has, goes on after damage, and tells where it has ended.
func TestScan(t *testing.T) {
	pairAt := func(offset int64) []byte {
		return testbatch.At(t, offset, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(1, nil, nil, nil)
			b.Append(1, nil, nil, nil)
		})
	}
	batches := [][]byte{pairAt(0), nil, pairAt(4)}
	for name, test := range map[string]struct {
		from, to, start, mostReads int64
		want                       string
	}{
		"within batches": {1, 5, 0, 9, "1 damage 4 ends at 5"},
		"log ends":       {4, 9, 0, 9, "4 5 ends at 6"},
		"deleted":        {0, 2, 1, 9, "1 ends at 2"},
		"all deleted":    {0, 2, 4, 9, "ends at 2"},
		"gives up":       {0, 6, 0, 1, "0 1 enough ends at 2"},
	} {
		s := source.Scan{Log: &scannedLog{batches: batches, start: test.start}, From: test.from, To: test.to}
		s.PartSize = func(s *source.Scan) (int, error) {
			if s.Reads == test.mostReads {
				return 0, errors.New("enough")
			}
			return source.OneBatch, nil
		}
		var got strings.Builder
		d := batch.NewDecoding()
		for r, err := range s.Records(t.Context(), d) {
			if err != nil {
				fmt.Fprint(&got, err, " ")
			} else {
				fmt.Fprint(&got, r.Offset, " ")
			}
		}
		d.Release()
		fmt.Fprint(&got, "ends at ", s.From)
		if got.String() != test.want {
			t.Errorf("%s: got %q, want %q", name, got.String(), test.want)
		}
	}
}
