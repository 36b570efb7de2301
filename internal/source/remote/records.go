package remote

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/view"
)

// scanBytes is the most that is fetched at once while records are searched or measured.
const scanBytes = 1 << 20

// Record is a record that was found. It doesn't keep its content, because a kernel remembers millions of files.
type Record struct {
	p                 *Partition
	offset, timestamp int64
	sizes             [record.PartJSON + 1]int64
	json              format.Formatter
	// isOfKey is set if it may be behind an open transaction.
	isOfKey bool
}

func (p *Partition) noRecord(offset int64) error {
	return fmt.Errorf("offset %d of %s: %w", offset, p.Name(), layout.ErrNoRecord)
}

// visit calls f with the records of an extent from one offset up to another, until it returns false. Then visit does, too.
func (p *Partition) visit(ctx context.Context, c extent, from, to int64, f func(*batch.Header, *batch.Record) bool) (bool, error) {
	d := p.s.newDecoding(ctx)
	defer d.Release()
	from = max(from, p.state().start)
	for h, b := range batch.All(c.batches) {
		if h.LastOffset() < from || h.LeastOffset() >= to {
			continue
		}
		if err := p.decode(d, h, b); err != nil {
			return false, err
		}
		var r batch.Record
		for more := d.Records.Find(from, &r); more && r.Offset < to; more = d.Records.Next(&r) {
			if !f(&d.Records.Header, &r) {
				return false, nil
			}
		}
		if err := d.Records.Err(); err != nil {
			return false, p.damaged(h, err)
		}
	}
	return true, nil
}

// scan is like visit, but reads the extents. It fetches one batch at first, and more as it goes on.
func (p *Partition) scan(ctx context.Context, from, to int64, f func(*batch.Header, *batch.Record) bool) error {
	for done := int64(0); from < to; {
		c, err := p.read(ctx, from, int(min(done+1, scanBytes)))
		if err != nil || c.next == from {
			return err
		}
		if more, err := p.visit(ctx, c, from, to, f); !more {
			return err
		}
		from, done = c.next, done+c.size
	}
	return nil
}

// Locate finds the record with an offset. It returns ErrNoRecord if the offset has no record.
func (p *Partition) Locate(ctx context.Context, offset int64) (source.Record, error) {
	// A fetch tells what has changed. Without one, the cluster must be asked, but not for each file of ls -l.
	const validAge = 2 * time.Millisecond
	if log := p.state(); time.Since(log.validated) >= validAge && (offset < log.start || p.s.cache.find(&p.cached, offset) != nil) {
		if _, _, err := p.Bounds(ctx); err != nil {
			return nil, err
		}
	}
	c, ok := p.s.located.Get(p.id)
	if cached := p.s.cache.find(&p.cached, offset); !ok || !c.has(offset) || cached == nil || cached.fetched != c.fetched || !p.isCurrent(ctx, c.fetched) {
		var err error
		if c, err = p.read(ctx, offset, 1); err != nil {
			return nil, err
		}
	}
	return p.locateIn(ctx, c, offset)
}

func (p *Partition) locateIn(ctx context.Context, c extent, offset int64) (source.Record, error) {
	found := p.newRecord(offset)
	if err := found.describe(ctx, c); err != nil {
		return nil, err
	}
	return found, nil
}

func (p *Partition) newRecord(offset int64) *Record {
	return &Record{p: p, offset: offset, json: format.Formatter{Format: format.JSONL, TopicPartition: p.tp}}
}

// describe sets the timestamp and the sizes from an extent, and keeps that for the next read.
func (r *Record) describe(ctx context.Context, c extent) error {
	err := r.visit(ctx, c, func(h *batch.Header, found *batch.Record) {
		r.timestamp = found.Timestamp
		r.sizes[record.PartValue] = int64(len(found.Value))
		r.sizes[record.PartKey] = int64(len(found.Key))
		r.sizes[record.PartJSON] = r.json.Size(h, found)
	})
	if err == nil {
		r.p.s.located.Add(r.p.id, c, int64(cap(c.batches)))
	}
	return err
}

// fetch returns an extent with the record's offset.
func (r *Record) fetch(ctx context.Context) (extent, error) {
	if r.isOfKey && r.offset >= r.p.state().end {
		return r.p.readUncommitted(ctx, r.offset, 1)
	}
	return r.p.read(ctx, r.offset, 1)
}

// visit calls f with the record, which must be in an extent.
func (r *Record) visit(ctx context.Context, c extent, f func(*batch.Header, *batch.Record)) error {
	missing, err := r.p.visit(ctx, c, r.offset, r.offset+1, func(h *batch.Header, found *batch.Record) bool {
		f(h, found)
		return false
	})
	if missing {
		return r.p.noRecord(r.offset)
	}
	return err
}

// read calls f with the record.
func (r *Record) read(ctx context.Context, f func(*batch.Header, *batch.Record)) (err error) {
	c, ok := r.p.s.located.Get(r.p.id)
	if !ok || !c.has(r.offset) {
		if c, err = r.fetch(ctx); err != nil {
			return err
		}
	}
	return r.visit(ctx, c, f)
}

// WithSchemas returns the same record, whose JSON is decoded with schemas.
func (r *Record) WithSchemas(ctx context.Context, schemas format.Schemas) (source.Record, error) {
	with := *r
	with.json.Schemas = schemas
	err := r.read(ctx, func(h *batch.Header, found *batch.Record) { with.sizes[record.PartJSON] = with.json.Size(h, found) })
	return &with, err
}

// Stale implements source.Record. Each read finds the record again.
func (*Record) Stale() bool { return false }

// Offset returns the record's offset.
func (r *Record) Offset() int64 { return r.offset }

// Timestamp returns the record's time in milliseconds since 1970, −1 for none.
func (r *Record) Timestamp() int64 { return r.timestamp }

// PartSize returns the size of a part in bytes.
func (r *Record) PartSize(part record.Part) (int64, error) { return r.sizes[part], nil }

// ReadPart reads a part of the record.
func (r *Record) ReadPart(ctx context.Context, part record.Part) (b []byte, err error) {
	err = r.read(ctx, func(h *batch.Header, found *batch.Record) {
		switch part {
		case record.PartValue:
			b = bytes.Clone(found.Value)
		case record.PartKey:
			b = bytes.Clone(found.Key)
		case record.PartJSON:
			b = r.json.AppendRecord(make([]byte, 0, r.sizes[part]), h, found)
		}
	})
	return b, err
}

// ReadRecord reads the complete record.
func (r *Record) ReadRecord(ctx context.Context) (whole *record.Record, err error) {
	var refused error
	err = r.read(ctx, func(h *batch.Header, found *batch.Record) {
		if refused = record.CheckCopy(found); refused == nil {
			whole = new(record.Copy(h, found))
		}
	})
	return whole, cmp.Or(err, refused)
}

// first returns the offset of the first record from one offset up to another that is at or after a time.
func (p *Partition) first(ctx context.Context, from, to, since int64) (int64, error) {
	offset := int64(-1)
	err := p.scan(ctx, from, to, func(_ *batch.Header, r *batch.Record) bool {
		if r.Timestamp >= since {
			offset = r.Offset
		}
		return offset < 0
	})
	if err == nil && offset < 0 {
		err = p.noRecord(from)
	}
	return offset, err
}

// Earliest returns the offset of the first record, or ErrNoRecord.
func (p *Partition) Earliest(ctx context.Context) (int64, error) {
	start, end, err := p.Bounds(ctx)
	if err != nil {
		return 0, err
	}
	return p.first(ctx, start, end, view.Everything().Since)
}
