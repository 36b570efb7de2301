package replay

import (
	"context"
	"fmt"
	"iter"
	"math"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/backup/restore/logcopy"
)

// match compares a batch of the cluster with the backup's records from an offset on. It returns the rows of the records, and
// the offset after them. Only if the backup has shrunk may the batch have other records, too.
func (p *partition) match(ctx context.Context, bytes []byte, next int64) (rows []row, _ int64, _ error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := decode(d, bytes); err != nil {
		return nil, 0, err
	}
	var got batch.Record
	has, same := d.Records.Next(&got), true
	err := p.source.Each(ctx, next, func(b *logcopy.Batch) (bool, error) {
		err := b.Records(func(want *batch.Record) bool {
			for same = backup.IsSameRecord(&got, want); !same && has && p.hasShrunk(); same = has && backup.IsSameRecord(&got, want) {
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
		err = p.differs(got.Offset, next)
	}
	return rows, next, err
}

// differs returns the error for a record of the cluster that isn't the backup's one.
func (p *partition) differs(offset, next int64) error {
	return fmt.Errorf("offset %d in the cluster differs from the next record of the backup, from offset %d on: %s",
		offset, next, p.beginAnew())
}

// decode is for a batch of the cluster. Its error is no corruption, because the backup isn't damaged.
func decode(d *batch.Decoding, bytes []byte) error {
	if err := d.Decoder.Decode(bytes, &d.Records); err != nil {
		return fmt.Errorf("decode a batch of the cluster: %s", err.Error())
	}
	return nil
}

// markAfter returns the mark after the next batch that the log has of the restore, and the rows up to there.
func (p *partition) markAfter(ctx context.Context, h *batch.Header, bytes []byte) (mark, []row, error) {
	m := p.Mark
	removed := h.BaseSequence // a new epoch begins at 0
	if h.ProducerEpoch == m.Epoch {
		removed = (h.BaseSequence - m.Sequence) & math.MaxInt32
	}
	wereStored := h.BaseOffset-int64(removed) >= m.Offset // a record that the cleaner has removed keeps its offset
	if p.topic.Compacts && wereStored && (removed > 0 || h.Count <= h.LastOffsetDelta) {
		return p.markAfterCleaned(ctx, h, bytes, int64(removed))
	}
	rows, next, err := p.match(ctx, bytes, m.Next)
	m.pass(h, h.BaseOffset, next)
	return m, rows, err
}

// markAfterCleaned is markAfter if the cleaner has removed some records before the batch, or within it. The batch keeps its
// sequence numbers and its offsets, which tell how many records were sent.
func (p *partition) markAfterCleaned(ctx context.Context, h *batch.Header, bytes []byte, removed int64) (mark, []row, error) {
	m := p.Mark
	d := batch.NewDecoding()
	defer d.Release()
	if err := decode(d, bytes); err != nil {
		return m, nil, err
	}
	var rows []row
	var got batch.Record
	has := d.Records.Next(&got)
	offset := h.BaseOffset - removed
	alone := offset == m.Offset // otherwise other producers were between, and the offsets of the removed batches are unknown
	for want, err := range p.records(ctx, m.Next) {
		if err != nil {
			return m, nil, err
		}
		if has && got.Offset == offset {
			if !backup.IsSameRecord(&got, want) {
				break
			}
			has = d.Records.Next(&got)
		}
		if alone || offset >= h.BaseOffset {
			rows = addRow(rows, row{want.Offset, offset, 1})
		}
		offset++
		if offset == h.NextOffset() && !has && d.Records.Err() == nil {
			sent := *h
			sent.Count = h.LastOffsetDelta + 1
			m.pass(&sent, h.BaseOffset, want.Offset+1)
			m.Records += removed
			return m, rows, nil
		}
	}
	return m, nil, p.differs(offset, m.Next)
}

// records returns the backup's records from an offset on. Each is valid until the next one.
func (p *partition) records(ctx context.Context, from int64) iter.Seq2[*batch.Record, error] {
	return func(yield func(*batch.Record, error) bool) {
		more := true
		err := p.source.Each(ctx, from, func(b *logcopy.Batch) (bool, error) {
			err := b.Records(func(r *batch.Record) bool {
				more = yield(r, nil)
				return more
			})
			return more, err
		})
		if err != nil && more {
			yield(nil, err)
		}
	}
}
