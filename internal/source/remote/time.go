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
	"klogfs/logstore"
)

// OffsetForTime returns the offset of the first record at or after a time in milliseconds since 1970, or ErrNoRecord.
func (p *Partition) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	p.topic.check(ctx, metadataAge)
	offset, err := p.offsetSince(ctx, timestamp)
	switch {
	case err != nil:
		return 0, err
	case offset < 0:
		return 0, fmt.Errorf("time %d of %s: %w", timestamp, p.Name(), logstore.ErrNoRecord)
	case p.s.ReadsCommitted() || timestamp < 0: // the leader may name an aborted record, or the start of an empty log
		return p.first(ctx, offset, logstore.Everything().To, timestamp)
	}
	return offset, nil
}

// offsetSince returns the offset of the first record at or after a time, or −1 if no record is that new. The record may be aborted.
//
// A leader searches only the first segment that is new enough. It finds nothing if the cleaner has emptied that segment, or if
// its matches are below the log start offset. So −1 is believed only if the log's largest timestamp agrees.
func (p *Partition) offsetSince(ctx context.Context, timestamp int64) (int64, error) {
	if timestamp < 0 { // such numbers have other meanings
		offset, _, err := p.listOffset(ctx, cluster.Earliest)
		return offset, err
	}
	offset, _, err := p.listOffset(ctx, timestamp)
	if err != nil || offset >= 0 {
		return offset, err
	}
	largest, err := p.largestTimestamp(ctx)
	if err != nil || largest < timestamp {
		return -1, err
	}
	// The record may have come just now, or be in an open transaction. Then the leader finds it this time.
	offset, _, err = p.listUncommitted(ctx, timestamp)
	if err != nil || offset >= 0 {
		return offset, err
	}
	offset, err = p.first(ctx, p.state().start, logstore.Everything().To, timestamp)
	if errors.Is(err, logstore.ErrNoRecord) {
		return -1, nil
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
	// untold is the answer of a leader before Kafka 3.0, of one whose newest record isn't replicated yet, and for an empty log.
	untold = -1
	// noRecords is that of a log without records.
	noRecords = math.MinInt64
)

// largestTimestamp returns a timestamp that no record of the log exceeds. If the leader doesn't tell it, that of the newest batch
// stands in for it.
func (p *Partition) largestTimestamp(ctx context.Context) (largest int64, err error) {
	largest, isSurveyed := p.surveyedTimestamp(ctx)
	if !isSurveyed {
		_, largest, err = p.listUncommitted(ctx, cluster.MaxTimestamp)
	}
	if errors.Is(err, source.ErrUnsupported) {
		largest, err = untold, nil
	}
	if err != nil || largest != untold {
		return largest, err
	}
	if !isSurveyed {
		if _, _, err := p.Bounds(ctx); err != nil {
			return 0, err
		}
	}
	return p.newestBatchTimestamp(ctx)
}

// newestBatchTimestamp goes back from the known end in growing steps, because offsets may have no record.
func (p *Partition) newestBatchTimestamp(ctx context.Context) (timestamp int64, err error) {
	log := p.state()
	timestamp = noRecords
	for end, span := log.end, int64(1); end > log.start && timestamp == noRecords && err == nil; span *= 2 {
		from := max(end-span, log.start)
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
