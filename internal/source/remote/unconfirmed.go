package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

const (
	unknownOffset = -1
	// lateRequest is how long a leader that answers may still take to append a request whose connection has failed.
	lateRequest = time.Second
	// A search fetches searchBytes at a time, and waits searchWait for the high watermark to rise.
	searchBytes, searchWait = 4 << 20, 100 * time.Millisecond
)

var (
	errGap      = errors.New("the leader has stored a later batch without this one")
	errNoOffset = errors.New("the place of the batch in the log is unknown")
	errRemoved  = errors.New("records were removed from the log meanwhile")
)

// trace tells where to search a log for unconfirmed batches.
type trace struct {
	// from is an offset before which the leader with leaderEpoch has none of them, or unknownOffset.
	from        int64
	leaderEpoch int32
	// stale is set if the log may have grown much since from.
	stale bool
	// onItsWay is set if that leader may still have a request that it hasn't appended.
	onItsWay bool
	// refused is set if the leader has refused the number of the first one.
	refused bool
}

// follow turns to a leader. An earlier one can't append a late request any more.
func (t *trace) follow(leader cluster.Replica) {
	t.onItsWay = t.onItsWay && t.leaderEpoch == leader.LeaderEpoch
	t.leaderEpoch = leader.LeaderEpoch
}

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

// locate returns the offset of the first unconfirmed batch, or unknownOffset if that can safely be sent again. A leader
// that surely knows the producer finds duplicates itself. Otherwise locate searches the log. If only a short expiration would
// let the leader forget, it searches as far as the user may.
func (s *sequence) locate(ctx context.Context, p *Partition, r cluster.Replica) (int64, error) {
	oldest := int64(math.MaxInt64)
	for _, b := range s.unconfirmed {
		oldest = min(oldest, b.expiresFrom)
	}
	needed := s.trace.refused || cluster.IsForgettable(oldest)
	if needed || !cluster.IsRecent(oldest) && !s.trace.stale {
		offset, err := s.searchTwice(ctx, p, r)
		if err == nil || cluster.IsTemporary(err) || errors.Is(err, errGap) {
			return offset, err
		}
		if needed { // the cause isn't wrapped, because its errno would say that nothing was stored
			return 0, fmt.Errorf("the leader may have forgotten the producer, as it does if records are old, "+
				"and its log can't be searched for the last batch: %s", err.Error())
		}
	}
	return unknownOffset, nil
}

// searchTwice is like search. If the batch is missing and its leader still leads, it gives the request time to arrive.
func (s *sequence) searchTwice(ctx context.Context, p *Partition, r cluster.Replica) (int64, error) {
	offset, err := s.search(ctx, p, r)
	if err != nil || offset != unknownOffset || !s.trace.onItsWay {
		return offset, err
	}
	if err := timelimit.Sleep(ctx, timelimit.Of(lateRequest)); err != nil {
		return 0, err
	}
	s.trace.onItsWay = false
	return s.search(ctx, p, r)
}

// search returns the offset of the first unconfirmed batch, or unknownOffset if the log lacks it. It reads up to the log end
// offset, so it waits until all replicas have those records.
func (s *sequence) search(ctx context.Context, p *Partition, r cluster.Replica) (int64, error) {
	if s.trace.from == unknownOffset {
		return 0, errNoOffset
	}
	end := p.s.client.LogEnds(ctx, r.Broker, map[logstore.TopicPartition]int32{p.tp: r.LeaderEpoch})[p.tp]
	if end.Err != nil {
		return 0, end.Err
	}
	if end.Offset < 0 {
		return 0, fmt.Errorf("%s doesn't tell where the log ends", r.Broker)
	}
	s.trace.follow(r)
	s.trace.from = min(s.trace.from, end.Offset) // after an unclean election
	r.Committed = false
	for s.trace.from < end.Offset {
		before := s.trace.from
		fetched, err := p.s.client.Fetch(ctx, r, before, searchBytes, searchWait)
		if err != nil {
			return 0, err
		}
		offset, err := s.scan(fetched.Batches)
		if err != nil || offset != unknownOffset {
			return offset, err
		}
		if s.trace.from == before {
			return 0, fmt.Errorf("not all replicas have offset %d: %w", before, cluster.ErrAgain)
		}
	}
	return unknownOffset, nil
}

// scan is like search, for some batches of the log. It moves the trace past those of others.
func (s *sequence) scan(batches []byte) (int64, error) {
	for len(batches) >= batch.HeaderSize {
		h, err := batch.ParseHeader(batches)
		own := h.ProducerID == s.Next.ID && h.ProducerEpoch == s.Next.Epoch
		switch {
		case err != nil:
			return 0, err
		case own && h.BaseSequence == s.Next.BaseSequence:
			return h.BaseOffset, nil
		case h.BaseOffset > s.trace.from: // by the cleaner
			return 0, errRemoved
		case own && cluster.IsLaterSequence(h.BaseSequence, s.Next.BaseSequence):
			return 0, errGap
		}
		s.trace.from = max(s.trace.from, h.NextOffset())
		batches = batches[min(h.Size(), len(batches)):]
	}
	return unknownOffset, nil
}
