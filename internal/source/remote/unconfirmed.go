package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/produce"
)

const (
	// lateRequest is how long a search waits for a leader to append a request whose connection has failed.
	lateRequest = time.Second
	// optionalSearch is how long a search may take that only a short producer.id.expiration.ms calls for. Such a broker
	// may forget a producer whose records are new. So if the user may read, the log is checked after any repeated batch,
	// and the write fails if a batch is there twice, or without the one before it.
	optionalSearch = 3 * time.Second
)

// markStart is called before a batch is sent while none is in flight or unconfirmed. If the batch may have to be searched
// for, markStart finds out where the log ends.
func (s *sequence) markStart(ctx context.Context, p *Partition, r cluster.Replica, b *outgoing) error {
	if s.WasJustKnown(r) { // confirm has noted the end
		return nil
	}
	s.trace.stale = true
	if !s.registered || cluster.IsRecent(b.MaxTimestamp) {
		return nil
	}
	r.Committed = false
	end, _, err := p.s.client.ListOffset(ctx, r, cluster.Latest)
	if cluster.IsTemporary(err) {
		return err
	}
	if err == nil { // otherwise a search begins earlier, or fails
		s.trace = trace{from: end, leaderEpoch: r.LeaderEpoch}
	}
	return nil
}

// locate returns the offset of the first unconfirmed batch, or unknownOffset if that must be sent again. A leader that knows
// the producer finds duplicates itself. If it may have forgotten the producer, the log must tell. If only a short expiration
// would let it forget, locate searches as far as the user may.
func (s *sequence) locate(ctx context.Context, p *Partition, r cluster.Replica) (int64, error) {
	oldest := int64(math.MaxInt64)
	for _, b := range s.unconfirmed {
		oldest = min(oldest, b.expiresFrom)
	}
	switch {
	case s.trace.refused || cluster.IsForgettable(oldest):
		offset, err := s.searchTwice(ctx, p, r)
		if isUnsearchable(err) { // the cause isn't wrapped, because its errno would say that nothing was stored
			return 0, fmt.Errorf("the leader may have forgotten the producer, as it does if records are old, "+
				"and its log can't be searched for the last batch: %s; %w", err.Error(), produce.ErrUnrepeatable)
		}
		return offset, err
	case s.trace.answered || !cluster.IsRecent(oldest):
		return s.trySearch(ctx, p, r, oldest)
	}
	return unknownOffset, nil
}

// isUnsearchable reports whether an error of a search says nothing about the batch, and would come again.
func isUnsearchable(err error) bool {
	return err != nil && !cluster.IsTemporary(err) && !isMisplaced(err)
}

// isMisplaced reports whether an error says that the log has batches where it shouldn't.
func isMisplaced(err error) bool { return errors.Is(err, errGap) || errors.Is(err, errTwice) }

// searchTwice is like search. If the batch is missing and its leader still leads, it gives the request time to arrive.
func (s *sequence) searchTwice(ctx context.Context, p *Partition, r cluster.Replica) (int64, error) {
	offset, err := s.trace.search(ctx, p, r, s.Next)
	if err != nil || offset != unknownOffset || !s.trace.onItsWay {
		return offset, err
	}
	if err := timelimit.Sleep(ctx, lateRequest); err != nil {
		return 0, err
	}
	s.trace.onItsWay = false
	return s.trace.search(ctx, p, r, s.Next)
}

// trySearch is like search, for batches with no timestamp before oldest. It doesn't let a write fail because the user may not
// read, or because others have written much. Then it trusts the leader.
func (s *sequence) trySearch(ctx context.Context, p *Partition, r cluster.Replica, oldest int64) (int64, error) {
	limited, cancel := context.WithTimeout(ctx, timelimit.Of(optionalSearch))
	defer cancel()
	t := s.trace // a later search that must be sure can't begin at an estimate
	offset := int64(unknownOffset)
	err := t.skipEarlier(limited, p, r, oldest)
	if err == nil {
		offset, err = t.search(limited, p, r, s.Next)
	}
	tookLong := limited.Err() != nil && ctx.Err() == nil && !isMisplaced(err)
	switch {
	case !tookLong && !isUnsearchable(err):
		return offset, err
	case t.answered:
		return t.answer, nil
	}
	return offset, nil
}
