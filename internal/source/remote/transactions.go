package remote

import (
	"context"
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
	asking.Go(func() {
		watermarks = askLeaders(ctx, parts, false, func(ctx context.Context, l *leaderLogs) { _ = s.askLogEnds(ctx, l) }) // each has the error
	})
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
