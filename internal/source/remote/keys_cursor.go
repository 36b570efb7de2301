package remote

import (
	"context"
	"time"

	"klogfs/batch"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
)

// A keyCursor reads a log again for a list of its keys. It implements keys.Cursor. It fetches in the background, so that the first
// round trips of several partitions overlap.
type keyCursor struct {
	p         *Partition
	next, end int64
	stop      context.CancelFunc
	// extents is closed after the last one, or after err.
	extents chan extent
	err     error
}

// NewCursor implements keys.Log.
func (l *keyLog) NewCursor(from, to int64) keys.Cursor {
	ctx, stop := context.WithCancel(l.p.s.ctx)
	c := &keyCursor{p: l.p, next: from, end: to, stop: stop, extents: make(chan extent, 1)}
	go func() {
		defer close(c.extents)
		c.err = c.fetch(ctx, from)
	}()
	return c
}

func (c *keyCursor) fetch(ctx context.Context, from int64) error {
	read := c.p.readStraight()
	for from < c.end {
		if from >= c.p.state().end {
			read = func(ctx context.Context, offset int64) (extent, error) {
				return c.p.readUncommitted(ctx, offset, scanBytes)
			}
		}
		part, err := c.p.readOn(ctx, read, from)
		if err != nil {
			return err
		}
		from = part.next
		select {
		case c.extents <- part:
		case <-ctx.Done():
			return layout.ErrClosed
		}
	}
	return nil
}

// Next implements keys.Cursor.
func (c *keyCursor) Next(ctx context.Context, visit func(*batch.Record)) (bool, error) {
	c.p.topic.keys.used.Store(time.Now().UnixNano())
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case part, ok := <-c.extents:
		if !ok {
			return false, c.err
		}
		defer part.lease.release()
		return true, c.visit(part, visit)
	}
}

// visit can't be canceled, because the extent can't be put back.
func (c *keyCursor) visit(part extent, visit func(*batch.Record)) error {
	from := c.next
	c.next = part.next
	return c.p.eachBatch(c.p.s.ctx, part.batches, func(recs *batch.Records) error {
		var r batch.Record
		for more := recs.Find(from, &r); more && r.Offset < c.end; more = recs.Next(&r) {
			visit(&r)
		}
		return nil
	})
}

// Close implements keys.Cursor.
func (c *keyCursor) Close() { c.stop() }
