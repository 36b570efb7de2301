package logcopy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Options are the options of Copy.
type Options struct {
	Destination
	Decided Decided
	// Existing makes the copy fit for a new topic of a cluster that exists. That cluster has its own leader epochs and
	// producer IDs, so each batch gets epoch 0, and its producer an ID that the cluster will never assign.
	Existing bool
	// Verify is for a source that wasn't checked. Copy verifies all batches, and that no segment is missing, without reading
	// the source twice. It trusts no index.
	Verify bool
}

// Unassigned is the lowest producer ID that no cluster will ever assign. Options.Existing sets this bit.
const Unassigned = 1 << 62

// copier copies a log.
type copier struct {
	*Log
	*writer
	opts Options
	// from is the offset from which on the batches are read.
	from int64
	// sourceIDs has the IDs that the producers of the copy have in the source, if these differ.
	sourceIDs map[int64]int64
	decoding  *batch.Decoding
}

// Copy writes the log up to its cut, and ends its open transactions. Unless SkipDamage was called, it returns a
// *batch.CorruptionError for damage that it meets.
func (l *Log) Copy(ctx context.Context, opts Options) (Result, error) {
	deleted, err := l.findDeleted(ctx)
	if err != nil {
		return Result{}, cmp.Or(l.checkUnchanged(), err)
	}
	c := newCopier(l, opts)
	defer c.decoding.Release()
	defer c.abandon()
	c.result.Deleted = deleted
	err = c.copySegments(ctx)
	if err == nil {
		err = c.endTransactions(ctx)
	}
	if changed := l.checkUnchanged(); errors.Is(changed, ErrTruncated) || err == nil {
		err = changed // a truncation also explains other errors
	}
	if err != nil {
		return Result{}, err
	}
	if err := c.endSegments(ctx); err != nil {
		return Result{}, err
	}
	return c.finish(l.Start)
}

// endSegments ends the last segment, and makes all fit for a broker's fetches and searches.
func (c *copier) endSegments(ctx context.Context) error {
	if err := c.end(); err != nil {
		return err
	}
	c.result.Cleaned = c.source != nil && WasCleaned(c.source)
	if err := c.removeDeleted(); err != nil {
		return err
	}
	if err := c.removeEmpty(ctx, c.result.Cleaned); err != nil {
		return err
	}
	for i := range len(c.written) - 1 {
		if err := c.backdateEmpty(&c.written[i]); err != nil {
			return err
		}
	}
	c.result.LastBase = c.written[len(c.written)-1].base
	return c.keepAges()
}

func newCopier(l *Log, opts Options) *copier {
	c := &copier{Log: l, opts: opts, from: l.End, sourceIDs: map[int64]int64{}, decoding: batch.NewDecoding()}
	var entries []index.ProducerEntry
	if len(l.kept()) > 0 {
		trusted := min(l.trusted, l.End)
		if c.rewrites() || opts.Verify {
			trusted = 0
		}
		entries, c.from = l.newestSnapshot(trusted)
	}
	for i := range entries {
		entries[i].ProducerID = c.producerID(entries[i].ProducerID)
	}
	c.writer = newWriter(opts.Destination, txn.NewProducers(entries, c.from), c.from)
	if !opts.Existing {
		c.writer.epochs = slices.DeleteFunc(slices.Clone(l.epochs), func(e layout.Epoch) bool { return e.StartOffset >= c.from })
	}
	return c
}

// rewrites reports whether the batches are written one by one. Then the copy can't share the blocks of its source.
func (c *copier) rewrites() bool { return c.rewrite || c.opts.Existing }

// producerID returns the ID that a producer of the source has in the copy.
func (c *copier) producerID(id int64) int64 {
	if !c.opts.Existing || id < 0 {
		return id
	}
	c.sourceIDs[id|Unassigned] = id
	return id | Unassigned
}

func (c *copier) sourceID(id int64) int64 {
	if source, ok := c.sourceIDs[id]; ok {
		return source
	}
	return id
}

func (c *copier) copySegments(ctx context.Context) error {
	segs := c.kept()
	if len(segs) == 0 {
		return c.begin(c.End)
	}
	for i, s := range segs {
		if err := c.begin(s.Base); err != nil {
			return err
		}
		if i == len(segs)-1 {
			if err := c.snapshotLast(); err != nil {
				return err
			}
		}
		copySegment := c.shareSegment
		if c.rewrites() {
			copySegment = c.rewriteSegment
		}
		if err := copySegment(ctx, i); err != nil {
			return err
		}
		info, err := s.stat()
		if err != nil {
			return err
		}
		c.modified = info.ModTime
	}
	return nil
}

// snapshotLast writes the state of the producers at the start of the last segment, which was just begun. Without it, a
// broker that crashes would read the whole log.
func (c *copier) snapshotLast() error {
	if c.base >= c.from {
		return c.snapshot()
	}
	if entries, offset := c.newestSnapshot(c.base); offset == c.base && offset > c.segs[0].Base {
		return c.writeSnapshot(offset, entries)
	}
	return nil
}

// eachBatch calls visit for the batches and the damage of a kept segment from a position on.
func (c *copier) eachBatch(ctx context.Context, i int, pos int64, visit func(*segment.Walker) error) error {
	return c.walk(ctx, place{i, pos}, i+1, func(at place, w *segment.Walker) (bool, error) {
		if at.pos >= c.keptSize(i) {
			return false, nil
		}
		return true, visit(w)
	})
}

// shareSegment copies the bytes of a segment as they are.
func (c *copier) shareSegment(ctx context.Context, i int) (err error) {
	s := c.segs[i]
	if err := c.share(ctx, s.Segment, c.keptSize(i)); err != nil {
		return err
	}
	if c.opts.Verify {
		return c.verifyCopy(ctx, i)
	}
	if s.Base >= c.from {
		return c.eachBatch(ctx, i, 0, c.trackShared)
	}
	for _, e := range s.aborted {
		if e.LastOffset < c.from {
			c.aborted = e.Append(c.aborted)
		}
	}
	if s.Next() > c.from {
		pos, err := s.SeekOffset(c.from)
		if err == nil {
			err = c.eachBatch(ctx, i, pos, c.trackShared)
		}
		if err != nil {
			return err
		}
	}
	c.index, err = s.IndexBuilder()
	return err
}

func (c *copier) trackShared(w *segment.Walker) error {
	if w.Err == nil && w.Restored {
		return w.Segment.Corruption(w.Pos, batch.ErrLength)
	}
	if w.Err != nil || w.Header.LastOffset() < c.from {
		return w.Err
	}
	if marker := txn.ReadMarker(w, c.decoding); w.Err == nil {
		c.track(&w.Header, marker)
	}
	return w.Err
}

// endTransactions ends the open transactions. Their markers get a segment of their own, so that the others stay equal
// to their sources.
func (c *copier) endTransactions(ctx context.Context) error {
	var open []int64
	for _, producer := range c.openProducers() {
		open = append(open, c.sourceID(producer))
	}
	outcomes, torn, err := c.outcomes(ctx, open, c.opts.Decided)
	if c.result.Torn = torn; err != nil || len(open) == 0 {
		return err
	}
	epoch := max(c.LeaderEpoch(), c.result.LeaderEpoch) + 1
	if c.opts.Existing {
		epoch = 0
	}
	if c.next > c.base {
		err = cmp.Or(c.snapshot(), c.begin(c.next))
	}
	for _, producer := range c.openProducers() {
		outcome, kind := outcomes[c.sourceID(producer)], batch.ControlAbort
		if outcome == Committed {
			kind = batch.ControlCommit
		}
		if c.result.Ended[outcome]++; err == nil {
			err = c.endTransaction(producer, kind, c.next, epoch)
		}
	}
	return err
}
