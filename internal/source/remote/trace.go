package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

const (
	unknownOffset = -1
	// A search fetches searchBytes at a time, and waits searchWait for the high watermark to rise.
	searchBytes = 4 << 20
	searchWait  = 100 * time.Millisecond
	// clockSkew is how much earlier a topic with LogAppendTime may date a batch.
	clockSkew = 5 * time.Second
)

var (
	errGap      = errors.New("the leader has stored a later batch without this one")
	errTwice    = errors.New("the leader had forgotten the producer, and has stored a batch twice")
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
	repetition
}

// repetition tells what has happened to the first unconfirmed batch since it has failed.
type repetition struct {
	// repeated is set if it was sent again, and refused if the leader has then refused its number.
	repeated, refused bool
	// answered is set if the leader has acknowledged it. answer is its offset, but the log may have an earlier copy.
	answered bool
	answer   int64
}

// follow turns to a leader. An earlier one can't append a late request any more.
func (t *trace) follow(leader cluster.Replica) {
	t.onItsWay = t.onItsWay && t.leaderEpoch == leader.LeaderEpoch
	t.leaderEpoch = leader.LeaderEpoch
}

// skipEarlier moves a stale trace past the records that are dated before a timestamp.
func (t *trace) skipEarlier(ctx context.Context, p *Partition, r cluster.Replica, timestamp int64) error {
	if !t.stale && t.from != unknownOffset {
		return nil
	}
	r.Committed = false
	end, _, err := p.s.client.ListOffset(ctx, r, cluster.Latest)
	if err != nil {
		return err
	}
	first, _, err := p.s.client.ListOffset(ctx, r, timestamp-clockSkew.Milliseconds())
	if err != nil {
		return err
	}
	if first < 0 { // the batch may be above the high watermark
		first = end
	}
	t.from = max(t.from, first)
	return nil
}

// search returns the offset of a batch, or unknownOffset if the log lacks it. It returns errTwice if the log has two copies.
func (t *trace) search(ctx context.Context, p *Partition, r cluster.Replica, id batch.Producer) (int64, error) {
	if t.from == unknownOffset {
		return unknownOffset, errNoOffset
	}
	s := logSearch{trace: t, id: id, found: unknownOffset}
	if t.answered {
		s.found = t.answer
		s.end = t.answer
	} else {
		var err error
		s.end, err = p.leaderEnd(ctx, r)
		if err != nil {
			return unknownOffset, err
		}
	}
	t.follow(r)
	t.from = min(t.from, s.end) // after an unclean election
	s.next = t.from
	err := s.run(ctx, p, r)
	return s.found, err
}

// leaderEnd returns the log end offset, which may be above the high watermark.
func (p *Partition) leaderEnd(ctx context.Context, r cluster.Replica) (int64, error) {
	end := p.s.client.LogEnds(ctx, r.Broker, map[naming.TopicPartition]int32{p.tp: r.LeaderEpoch})[p.tp]
	if end.Err == nil && end.Offset < 0 {
		return 0, fmt.Errorf("%s doesn't tell where the log ends", r.Broker)
	}
	return end.Offset, end.Err
}

// logSearch reads a log from next to end, and moves its trace up to the first copy of a batch.
type logSearch struct {
	trace     *trace
	id        batch.Producer
	next, end int64
	// found is the offset of a copy, or unknownOffset.
	found int64
}

// isOver reports whether the rest of the log can be left out. Only a batch that was sent again can have a second copy.
func (s *logSearch) isOver() bool {
	return s.next >= s.end || s.found != unknownOffset && !s.trace.repeated
}

// run returns a temporary error if some replicas still lack records before the end.
func (s *logSearch) run(ctx context.Context, p *Partition, r cluster.Replica) error {
	r.Committed = false
	for !s.isOver() {
		before := s.next
		fetched, err := p.s.client.Fetch(ctx, r, before, searchBytes, searchWait)
		if err != nil {
			return err
		}
		if err := s.scan(fetched.Batches); err != nil {
			return err
		}
		if s.next == before {
			return fmt.Errorf("not all replicas have offset %d: %w", before, cluster.ErrAgain)
		}
	}
	return nil
}

func (s *logSearch) scan(batches []byte) error {
	for len(batches) >= batch.HeaderSize && !s.isOver() {
		h, err := batch.ParseHeader(batches)
		if err != nil {
			return err
		}
		if err := s.visit(&h); err != nil {
			return err
		}
		batches = batches[min(h.Size(), len(batches)):]
	}
	return nil
}

func (s *logSearch) visit(h *batch.Header) error {
	own := h.ProducerID == s.id.ID && h.ProducerEpoch == s.id.Epoch
	isCopy := own && h.BaseSequence == s.id.BaseSequence
	isPast := s.found != unknownOffset && s.found <= h.BaseOffset
	switch {
	case isCopy && s.found != unknownOffset && s.found != h.BaseOffset:
		return fmt.Errorf("%w, at offsets %d and %d", errTwice, min(s.found, h.BaseOffset), max(s.found, h.BaseOffset))
	case isCopy:
		s.found = h.BaseOffset
	case h.BaseOffset > s.next: // by the cleaner
		return errRemoved
	case isPast:
	case own && cluster.IsLaterSequence(h.BaseSequence, s.id.BaseSequence):
		return errGap
	default:
		s.trace.from = max(s.trace.from, h.NextOffset())
	}
	s.next = max(s.next, h.NextOffset())
	return nil
}
