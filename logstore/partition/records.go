package partition

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/record"
)

// Records returns the records from an offset up to the end of what can be read when the loop
// begins. For a damaged batch, or a record with more than batch.MaxHeaders, it yields an error
// instead; the loop can continue after it. The loop may keep the records.
func (p *Log) Records(from int64) iter.Seq2[record.Record, error] {
	return p.RecordsContext(context.Background(), from)
}

// RecordsContext is like Records, but decodes the batches with a context. See Cursor.Context.
func (p *Log) RecordsContext(ctx context.Context, from int64) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		end, err := p.ReadableEnd()
		var damage []error
		c := p.NewCursor(from, end)
		c.Context = ctx
		c.Err = err
		c.Damaged = func(err error) { damage = append(damage, err) }
		defer c.Close()
		for more := true; more; damage = damage[:0] {
			var records batch.Records
			var from int64
			from, more = c.nextCopy(&records)
			for _, err := range damage {
				if !yield(record.Record{}, err) {
					return
				}
			}
			var r batch.Record
			for ok := more && records.Find(from, &r); ok && r.Offset < end; ok = records.Next(&r) {
				if !yield(copyRecord(&records.Header, &r)) {
					return
				}
			}
		}
		if c.Err != nil {
			yield(record.Record{}, c.Err)
		}
	}
}

// nextCopy copies the next batch that has records, because the caller may need the memory that a decoded batch occupies.
// from is the first offset that hasn't been visited.
func (c *Cursor) nextCopy(records *batch.Records) (from int64, ok bool) {
	for !ok && c.nextBatch() {
		d := batch.NewDecodingFor(c.Context)
		if ok = c.decode(d); ok {
			*records, from = d.Records.Clone(), c.Offset
			if err := records.Validate(); err != nil {
				c.reportDamage(c.w.Segment.Corruption(c.w.Pos, err))
			}
			c.passBatch()
		}
		d.Release()
	}
	return from, ok
}

func copyRecord(h *batch.Header, r *batch.Record) (record.Record, error) {
	if err := record.CheckCopy(r); err != nil {
		return record.Record{}, err
	}
	return record.Copy(h, r), nil
}
