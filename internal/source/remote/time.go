package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// OffsetForTime returns the offset of the first record at or after a time in milliseconds since 1970, or ErrNoRecord.
func (p *Partition) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	offset, err := p.anyOffsetForTime(ctx, timestamp)
	if err == nil && p.s.ReadsCommitted() && timestamp >= 0 {
		return p.first(ctx, offset, view.Everything().To, timestamp)
	}
	return offset, err
}

// anyOffsetForTime is like OffsetForTime, but the record may be in an aborted or open transaction.
func (p *Partition) anyOffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	p.topic.check(ctx, metadataAge)
	offset, err := p.offsetSince(ctx, timestamp)
	switch {
	case err != nil:
		return 0, err
	case offset < 0:
		return 0, fmt.Errorf("time %d of %s: %w", timestamp, p.Name(), layout.ErrNoRecord)
	case timestamp < 0: // the leader may name the start of an empty log
		return p.first(ctx, offset, view.Everything().To, timestamp)
	}
	return offset, nil
}

// offsetSince returns the offset of the first record at or after a time, or −1 if no record is that new. The record may be aborted.
//
// A leader searches only the first tiered segment that is new enough, and then the first such segment on its disk. It finds nothing
// in a segment that the cleaner has emptied, or whose matches are below the log start offset. So its answer must be checked.
func (p *Partition) offsetSince(ctx context.Context, timestamp int64) (int64, error) {
	if timestamp < 0 { // such numbers have other meanings
		offset, _, err := p.listOffset(ctx, cluster.Earliest)
		return offset, err
	}
	configured := make(chan *topicConfig, 1)
	go func() { configured <- p.topic.freshSettings(ctx) }() // in the same round trip
	offset, _, err := p.listOffset(ctx, timestamp)
	if err != nil {
		return 0, err
	}
	if settings := <-configured; settings.isTiered || !settings.known {
		offset, err = p.searchSkippedTier(ctx, timestamp, offset)
	}
	if err != nil || offset >= 0 {
		return offset, err
	}
	return p.searchOverlooked(ctx, timestamp)
}

// searchSkippedTier returns the first tiered record at or after a time if the leader has passed over it, and else the leader's
// answer. Tiered storage is slow, so it is searched only if its last batch is new enough.
func (p *Partition) searchSkippedTier(ctx context.Context, timestamp, answer int64) (int64, error) {
	localStart, _, err := p.listOffset(ctx, cluster.EarliestLocal)
	if errors.Is(err, source.ErrUnsupported) {
		return answer, nil
	}
	isTieredAnswer := answer >= 0 && answer < localStart
	if err != nil || isTieredAnswer || localStart <= p.state().start {
		return answer, err
	}
	start, _, err := p.Bounds(ctx) // the known start may be old
	if err != nil {
		return 0, err
	}
	newest, err := p.lastBatchTimestamp(ctx, start, localStart)
	if err != nil || newest < timestamp {
		return answer, err
	}
	return p.firstOr(ctx, start, localStart, timestamp, answer)
}

// searchOverlooked is like offsetSince, after the leader has found nothing.
func (p *Partition) searchOverlooked(ctx context.Context, timestamp int64) (int64, error) {
	largest, err := p.largestTimestamp(ctx)
	if err != nil || largest != untold && largest < timestamp {
		return -1, err
	}
	// If the leader finds a record for an earlier time, it has overlooked none before that one. For the time of the last
	// batch, that usually leaves one batch to read.
	earlier := timestamp
	if log := p.state(); largest == untold {
		last, err := p.lastBatchTimestamp(ctx, log.start, log.end)
		if err != nil || last == noRecords {
			return -1, err
		}
		earlier = max(min(last, timestamp), 0)
	}
	from, _, err := p.listUncommitted(ctx, earlier)
	if err != nil || from >= 0 && earlier == timestamp { // the record has come just now, or is in an open transaction
		return from, err
	}
	end, err := p.readableEnd(ctx, endAge)
	if err != nil {
		return 0, err
	}
	return p.firstOr(ctx, max(from, p.state().start), end, timestamp, -1)
}

// firstOr is like first, but returns another offset in place of ErrNoRecord.
func (p *Partition) firstOr(ctx context.Context, from, to, since, otherwise int64) (int64, error) {
	offset, err := p.first(ctx, from, to, since)
	if errors.Is(err, layout.ErrNoRecord) {
		return otherwise, nil
	}
	return offset, err
}

// listUncommitted is like listOffset for a time, but also sees the records after the last stable offset.
func (p *Partition) listUncommitted(ctx context.Context, at int64) (offset, timestamp int64, err error) {
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		r.Committed = false
		offset, timestamp, err = p.s.client.ListOffset(ctx, r, at)
		return err
	})
	return offset, timestamp, err
}

// These stand for the largest timestamp of a log.
const (
	// untold is the answer of a leader before Kafka 3.0, and for an empty log. It is also the answer if the batch with the largest
	// timestamp isn't replicated yet, or the cleaner has emptied it.
	untold = -1
	// noRecords is that of a log without records.
	noRecords = math.MinInt64
)

// largestTimestamp returns a timestamp that no record on the leader's disk exceeds, or untold. In that case, the known ends of the
// log are current.
func (p *Partition) largestTimestamp(ctx context.Context) (int64, error) {
	if largest, isSurveyed := p.surveyedTimestamp(ctx); isSurveyed {
		return largest, nil
	}
	_, largest, err := p.listUncommitted(ctx, cluster.MaxTimestamp)
	if errors.Is(err, source.ErrUnsupported) || err == nil && largest == untold {
		_, _, err = p.Bounds(ctx)
		return untold, err
	}
	return largest, err
}

// lastBatchTimestamp returns the largest timestamp of the last batches between two offsets, or noRecords. It goes back in growing
// steps, because offsets may have no record.
func (p *Partition) lastBatchTimestamp(ctx context.Context, start, end int64) (timestamp int64, err error) {
	timestamp = noRecords
	for span := int64(1); end > start && timestamp == noRecords && err == nil; span *= 2 {
		from := max(end-span, start)
		err = p.scan(ctx, from, end, func(h *batch.Header, _ *batch.Record) bool {
			timestamp = max(timestamp, h.MaxTimestamp)
			return true
		})
		end = from
	}
	return timestamp, err
}

// largestBelow has the largest timestamp of the records below an end, and when the log had that end.
type largestBelow struct {
	timestamp, end int64
	asked          time.Time
}

// largestAge is how long a log may have grown unseen since its largest timestamp was surveyed.
const largestAge = time.Second

// hasLargest reports whether largest covers the whole log, as far as is known.
func (l *logState) hasLargest() bool {
	isRecent := time.Since(l.largest.asked) < largestAge || time.Since(l.asked) < largestAge
	return !l.largest.asked.IsZero() && l.largest.end >= l.end && isRecent
}

// surveyedTimestamp returns the leader's answer for the largest timestamp, if it came with those for other partitions. Once a
// second partition needs it, a program seems to go through the topic. Then one request asks for all that have this leader.
func (p *Partition) surveyedTimestamp(ctx context.Context) (largest int64, ok bool) {
	t := p.topic
	if t.timing.Acquire(ctx, 1) != nil {
		return 0, false
	}
	defer t.timing.Release(1)
	isWide := t.timed != nil && t.timed != p
	t.timed = p
	log := p.state()
	isBusy := time.Since(log.largest.asked) < largestAge // another survey would soon be outdated, too
	if isWide && !isBusy && !log.hasLargest() {
		askLeaders(ctx, p.withSameLeader(), p.s.ReadsCommitted(), p.s.surveyTimestamps)
		log = p.state()
	}
	return log.largest.timestamp, log.hasLargest()
}

// withSameLeader returns the partitions of the topic that have the same leader. Another broker may be down.
func (p *Partition) withSameLeader() []*Partition {
	p.s.catalog.mu.Lock()
	defer p.s.catalog.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.topic.parts), func(other *Partition) bool { return other.leader.ID != p.leader.ID })
}

// surveyTimestamps asks a leader for the ends of its logs, and then for their largest timestamps. After an error, each
// partition asks for itself.
func (s *Store) surveyTimestamps(ctx context.Context, l *leaderLogs) {
	s.updateEnds(ctx, l)
	asked := time.Now()
	before := make([]logState, len(l.parts))
	for i, p := range l.parts {
		before[i] = p.state()
		l.replicas[i].Committed = false
	}
	answers, _ := s.askEnds(ctx, l, cluster.MaxTimestamp) // each has the error
	for i, p := range l.parts {
		if l.logs[i].Err != nil || answers[i].Err != nil {
			continue
		}
		largest := largestBelow{timestamp: answers[i].Timestamp, end: before[i].end, asked: asked}
		p.update(l.replicas[i], func(log *logState) {
			if log.truncation == before[i].truncation {
				log.largest = largest
			}
		})
	}
}
