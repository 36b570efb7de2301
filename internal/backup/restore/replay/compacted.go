package replay

import (
	"context"
	"fmt"
	"slices"

	"klogfs/batch"
)

// compareCompacted compares some partitions with the backup, although the cleaner may have removed records. An audit needs memory
// for each key, so it takes only a few partitions at a time.
func (r *replay) compareCompacted(ctx context.Context, parts []*partition) error {
	const mostPartitions, mostRecords = 16, 1 << 20
	if len(parts) == 0 {
		return nil
	}
	if err := r.journal.save(); err != nil { // it writes the rows
		return err
	}
	for len(parts) > 0 {
		n := 1
		records := parts[0].source.Records
		for n < min(len(parts), mostPartitions) && records+parts[n].source.Records <= mostRecords {
			records += parts[n].source.Records
			n++
		}
		if err := r.auditUntilStable(ctx, parts[:n]); err != nil {
			return err
		}
		parts = parts[n:]
	}
	return nil
}

// auditUntilStable audits some partitions. What has replaced a record may be a later one of another producer, and the cleaner may
// pass the reader. So a key that seems wrong is looked at again, up to the high watermark.
func (r *replay) auditUntilStable(ctx context.Context, parts []*partition) error {
	const attempts = 3
	rows := map[*partition][]row{}
	err := r.eachRow(r.journal.RoundRow, func(p *partition, w row) {
		if slices.Contains(parts, p) {
			rows[p] = append(rows[p], w)
		}
	})
	if err != nil {
		return err
	}
	var lacking map[*partition]int64
	for attempt := range attempts {
		lacking, err = r.auditOnce(ctx, parts, rows, attempt > 0)
		if err != nil || len(lacking) == 0 {
			return err
		}
		parts = slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool {
			_, lacks := lacking[p]
			return !lacks
		})
	}
	p := parts[0]
	return fmt.Errorf("%s lacks the backup's record at offset %d, and compaction doesn't explain that: %s",
		p.TopicPartition, lacking[p], p.beginAnew())
}

// auditOnce reads some partitions, and returns an offset of the backup for each one that lacks a record.
func (r *replay) auditOnce(ctx context.Context, parts []*partition, rows map[*partition][]row, toEnd bool) (map[*partition]int64, error) {
	audits := map[*partition]*audit{}
	for _, p := range parts {
		a := newAudit(ctx, p, rows[p])
		defer a.stop()
		audits[p] = a
		p.check = check{cursor: cursor{at: p.Start, end: p.Mark.Offset}}
		p.check.others = func(_ *partition, h *batch.Header, bytes []byte) error { return a.addBatch(h, bytes, false) }
		if toEnd {
			p.check.end = -1
		}
	}
	err := r.readRest(ctx, parts, func(p *partition, h *batch.Header, bytes []byte) error { return audits[p].addBatch(h, bytes, true) })
	if err != nil {
		return nil, err
	}
	lacking := map[*partition]int64{}
	for p, a := range audits {
		offset, err := a.finish()
		if err != nil {
			return nil, err
		}
		if offset >= 0 {
			lacking[p] = offset
		}
	}
	return lacking, nil
}
