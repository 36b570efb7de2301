//nolint:revive // the interfaces document these methods
package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/source/activity"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// Limits of the work for the newest records. A search for a number of records could read a whole log, because
// offsets may have no record.
const (
	NewestOffsets = 20
	NewestBytes   = 4 << 20
)

// Newest implements Sampler.Newest for a partition. It finds the records with locate, from the last offset down.
func Newest(ctx context.Context, p Partition, locate func(context.Context, int64) (Record, error)) ([]activity.Record, error) {
	start, end, err := p.Bounds(ctx)
	if err == nil {
		err = p.AwaitTransactions(ctx)
	}
	if err != nil {
		return nil, err
	}
	records, left := []activity.Record{}, int64(NewestBytes)
	for offset := end - 1; offset >= max(start, end-NewestOffsets) && left > 0; offset-- {
		r := activity.Record{Offset: offset, Timestamp: -1}
		found, err := locate(ctx, offset)
		if err == nil {
			err = preview(ctx, p, found, &r)
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, layout.ErrNoRecord):
			continue
		case err != nil: // the next offsets probably have the same error, which may take long
			r.Error = err.Error()
			return append(records, r), nil //nolint:nilerr // the record has the error
		}
		records, left = append(records, r), left-r.ValueBytes
	}
	return records, nil
}

// preview fills in r from a record that was found.
func preview(ctx context.Context, p Partition, found Record, r *activity.Record) (err error) {
	r.Timestamp = found.Timestamp()
	if r.ValueBytes, err = found.PartSize(record.PartValue); err != nil {
		return err
	}
	if r.ValueBytes > NewestBytes {
		r.Error = fmt.Sprintf("too large to show: read %s/offset/%d in a mount", p.Name(), r.Offset)
		return nil
	}
	whole, err := found.ReadRecord(ctx)
	if err != nil {
		return err
	}
	head := func(b []byte) []byte { return slices.Clone(b[:min(len(b), activity.MaxPreview)]) }
	r.Key, r.Value = head(whole.Key), head(whole.Value)
	return nil
}

// NewTextReader returns r as a TextReader.
func NewTextReader(r *textfile.Reader) TextReader { return textReader{r} }

type textReader struct{ *textfile.Reader }

func (r textReader) Again() TextReader { return textReader{r.Reader.Again()} }

func (r textReader) ReadText(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return TextOf(r.ReadContext(ctx, pos, size))
}

func (r textReader) ReadPages(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return TextOf(r.Reader.ReadPages(ctx, pos, size))
}

// TextOf returns the result of a read as that of ReadText.
func TextOf(b *view.Bytes, err error) ([]byte, *view.Bytes, error) {
	if err != nil {
		return nil, nil, err
	}
	return b.B, b, nil
}
