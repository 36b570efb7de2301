package remote

import (
	"context"
	"fmt"
	"sync"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/tree"
)

// endsAndWaiting is like ends, but also finds out how many offsets wait for open transactions. Unless a log is growing or
// has one, that takes no longer.
func (s *Store) endsAndWaiting(ctx context.Context, parts []*Partition) []tree.End {
	if !s.ReadsCommitted() {
		return s.ends(ctx, parts)
	}
	var watermarks []Log
	var asking sync.WaitGroup
	asking.Go(func() { watermarks = s.watermarks(ctx, parts) })
	ends := s.ends(ctx, parts)
	asking.Wait()
	var behind []*Partition
	var indexes []int
	for i, watermark := range watermarks {
		switch end := &ends[i]; {
		case end.Error != "":
		case watermark.Err != nil:
			end.Error = watermark.Err.Error()
			end.Temporary = cluster.IsTemporary(watermark.Err)
		case watermark.End > end.Offset:
			behind = append(behind, parts[i])
			indexes = append(indexes, i)
		}
	}
	// The log may have grown between the two answers. Only a transaction keeps a later end below an earlier high watermark.
	for n, end := range s.ends(ctx, behind) {
		end.Waiting = max(watermarks[indexes[n]].End-end.Offset, 0)
		ends[indexes[n]] = end
	}
	return ends
}

// watermarks returns the high watermarks of some partitions.
func (s *Store) watermarks(ctx context.Context, parts []*Partition) []Log {
	return askLeaders(ctx, parts, false, func(ctx context.Context, l *leaderLogs) { _ = s.askLogEnds(ctx, l) }) // each has the error
}

// fetchUncommitted returns about maxBytes of batches as they are, from an offset on that is below the high watermark. It returns at
// least one, and leaves the state of the log alone.
func (p *Partition) fetchUncommitted(ctx context.Context, offset int64, maxBytes int) (batches []byte, err error) {
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) error {
		r.Committed = false
		f, err := p.s.fetchFrom(ctx, r, offset, maxBytes, awaitExisting)
		batches = f.Batches
		if err == nil && offsetAfter(batches) <= offset {
			return errNoRecords(r)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("fetch offset %d of %s: %w", offset, p.Name(), err)
	}
	return batches, nil
}

// offsetAfter returns the offset after the last of some batches, or 0.
func offsetAfter(batches []byte) (end int64) {
	for h := range batch.All(batches) {
		end = h.NextOffset()
	}
	return end
}

// readUncommitted is like read, for offsets behind an open transaction. Its extent also has records that don't count.
func (p *Partition) readUncommitted(ctx context.Context, offset int64, maxBytes int) (extent, error) {
	batches, err := p.fetchUncommitted(ctx, offset, maxBytes)
	if err != nil {
		return extent{}, err
	}
	c, _, err := newExtent(offset, cluster.Fetched{Batches: batches})
	return c, err
}

// OpenSince implements fetched.Fetcher.
func (f *fetcher) OpenSince(ctx context.Context, offset int64) *int64 {
	return f.p.openSince(ctx, offset)
}

// openSince returns the timestamp of the batch at the last stable offset, or nil. The time is only shown, so it doesn't wait for
// a leader that fails.
func (p *Partition) openSince(ctx context.Context, stable int64) *int64 {
	r, err := p.replica()
	if err != nil {
		return nil
	}
	r.Committed = false
	ctx, cancel := context.WithTimeout(ctx, p.s.opts.Timeout)
	defer cancel()
	fetched, err := p.s.client.Fetch(ctx, r, stable, cluster.OneBatch, 0)
	if err != nil {
		return nil
	}
	h, err := batch.ParseHeader(fetched.Batches)
	if err != nil || !h.Attributes.Transactional() || h.MaxTimestamp < 0 { // the log may just have grown
		return nil
	}
	return &h.MaxTimestamp
}
