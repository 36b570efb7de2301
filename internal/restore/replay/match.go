package replay

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/internal/restore/logcopy"
)

// match compares a batch of the cluster with the backup's records from an offset on. It returns the rows of the records, and
// the offset after them. Only if the backup has shrunk may the batch have other records, too.
func (p *partition) match(ctx context.Context, bytes []byte, next int64) (rows []row, _ int64, _ error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := d.Decoder.Decode(bytes, &d.Records); err != nil {
		return nil, 0, fmt.Errorf("decode a batch of the cluster: %s", err.Error()) // the backup isn't damaged
	}
	var got batch.Record
	has, same := d.Records.Next(&got), true
	err := p.source.Each(ctx, next, func(b *logcopy.Batch) (bool, error) {
		err := b.Records(func(want *batch.Record) bool {
			for same = isEqual(&got, want); !same && has && p.hasShrunk(); same = has && isEqual(&got, want) {
				has = d.Records.Next(&got)
			}
			if same {
				rows, next = addRow(rows, row{want.Offset, got.Offset, 1}), want.Offset+1
				has = d.Records.Next(&got)
			}
			return has && same
		})
		return has && same, err
	})
	if err == nil && (has && !p.hasShrunk() || d.Records.Err() != nil) {
		err = fmt.Errorf("offset %d in the cluster differs from the next record of the backup, from offset %d on: %s", got.Offset, next, p.beginAnew())
	}
	return rows, next, err
}

// isEqual reports whether two records differ only in their offsets.
func isEqual(a, b *batch.Record) bool {
	same := func(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
	return a.Timestamp == b.Timestamp && same(a.Key, b.Key) && same(a.Value, b.Value) &&
		slices.EqualFunc(a.AppendHeaders(nil), b.AppendHeaders(nil), func(a, b batch.RecordHeader) bool { return same(a.Key, b.Key) && same(a.Value, b.Value) })
}
