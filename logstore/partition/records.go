package partition

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/record"
)

// Records returns the records from an offset up to the end of what can be read when the loop
// begins. For a damaged batch, it yields an error instead of the records; the loop can continue
// after it. The loop may keep the records.
func (p *Log) Records(from int64) iter.Seq2[record.Record, error] {
	return p.RecordsContext(context.Background(), from)
}

// RecordsContext is like Records, but decodes the batches with a context. See Cursor.Context.
func (p *Log) RecordsContext(ctx context.Context, from int64) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		end, err := p.ReadableEnd()
		var damage []error
		c := Cursor{Log: p, Context: ctx, Offset: from, End: end, Err: err, Damaged: func(err error) { damage = append(damage, err) }}
		defer c.Close()
		var records []record.Record
		// The records are copied, because the loop may need the memory that a decoded batch
		// occupies.
		visit := func(r *batch.Record) { records = append(records, record.Copy(&c.w.Header, r)) }
		for more := true; more; damage, records = damage[:0], records[:0] {
			more = c.Next(visit)
			for _, err := range damage {
				if !yield(record.Record{}, err) {
					return
				}
			}
			for _, r := range records {
				if !yield(r, nil) {
					return
				}
			}
		}
		if c.Err != nil {
			yield(record.Record{}, c.Err)
		}
	}
}
