package search

import (
	"cmp"
	"context"
	"math"

	"klogfs/batch"
)

// A backReader finds the selected records of a span from its end, in steps that grow.
type backReader struct {
	*span
	index int
	// The offsets before unread weren't read yet. The next step reads step of them, and keeps about most hits.
	unread, step int64
	most         int
	// hits has the selected records of the last step that weren't taken. err is why no earlier ones can be read.
	hits []hit
	err  error
	// The batches of the last step have their largest timestamps between oldest and bound. No unread record is taken to be
	// later than bound, so a partition without matches isn't read further back than the others.
	oldest, bound int64
	notes         []error
	failures      failures
	// The records that were taken are those from the offset first up to end.
	first, end int64
	// newestTaken is the largest timestamp of those records, and earliestTurn the least of their turns.
	newestTaken, earliestTurn int64
}

// A hit stands for a selected record.
type hit struct {
	offset, timestamp int64
	// turn is the largest timestamp of the step's hits up to this one. The merge prints a record that is out of order right
	// after the one before it.
	turn int64
}

const (
	hitSize = 24
	// leastStep is in offsets.
	leastStep = 16
)

// A stepResult is what a job has found for a backReader.
type stepResult struct {
	hits []hit
	// If passesDamage is set, the job continues after a damaged batch. It keeps only the last one, and the hits after it.
	passesDamage bool
	damage       error
	// oldest is the least of the largest timestamps of the batches, and batchSize the most records in one.
	oldest, batchSize int64
	// bytes is the size of the job's part.
	bytes int64
}

// turn returns the reader's place in a queue. All bits are inverted, so that the record that is printed last comes first.
func (b *backReader) turn() turn {
	if len(b.hits) == 0 {
		return turn{^b.bound, ^b.index}
	}
	return turn{^b.hits[len(b.hits)-1].turn, ^b.index}
}

// canJoin reports whether a reader will probably need a step for the same time as another one. Then they take it together.
func (b *backReader) canJoin(other *backReader) bool {
	return len(b.hits) == 0 && b.err == nil && b.bound >= other.oldest
}

// take takes the last hit.
func (b *backReader) take() {
	last := b.hits[len(b.hits)-1]
	b.hits = b.hits[:len(b.hits)-1]
	if b.end == 0 {
		b.end = last.offset + 1
		b.newestTaken = last.timestamp
		b.earliestTurn = last.turn
	}
	b.first = last.offset
	b.newestTaken = max(b.newestTaken, last.timestamp)
	b.earliestTurn = min(b.earliestTurn, last.turn)
}

// leftEnd returns the end of the offsets that may have selected records that weren't taken.
func (b *backReader) leftEnd() int64 {
	if len(b.hits) > 0 {
		return b.hits[len(b.hits)-1].offset + 1
	}
	return b.unread
}

// narrow leaves only the records that were taken in the span.
func (b *backReader) narrow() {
	if b.end == 0 {
		b.at.next = b.End
		return
	}
	b.at.next, b.End = b.first, b.end
}

// read takes a step.
func (b *backReader) read(ctx context.Context, s *Search) {
	const bytesPerOffset = 128 // a guess
	from, to := max(b.unread-b.step, b.at.next), b.unread
	s.progress.total.Add(to - from)
	var jobs []*job
	hits := 0
	b.step = 2 * (to - from)
	size := max(min(to-from, walkPart/bytesPerOffset)*bytesPerOffset, leastPart)
	s.walk(ctx, walk{span: *b.span, from: from, to: to, size: size, visit: (*job).findHits, passesDamage: true}, func(j *job) bool {
		if err := cmp.Or(j.err, j.damage); err != nil { // what comes before it is out of reach
			b.err, jobs, hits = err, nil, 0
		}
		if j.err != nil {
			return false
		}
		jobs, hits = append(jobs, j), hits+len(j.hits)
		for hits-len(jobs[0].hits) >= b.most { // a later step reads these again
			hits, jobs[0], jobs = hits-len(jobs[0].hits), nil, jobs[1:]
			from, b.err = jobs[0].only.From, nil
			b.step = to - from
		}
		return true
	})
	b.unread = from
	b.collect(jobs)
}

// collect keeps what the jobs of a step have found.
func (b *backReader) collect(jobs []*job) {
	b.hits, b.notes, b.failures = b.hits[:0], nil, failures{}
	oldest, newest := int64(math.MaxInt64), int64(math.MinInt64)
	for _, j := range jobs {
		b.hits, b.notes = append(b.hits, j.hits...), append(b.notes, j.notes...)
		b.failures.add(j.failures)
		if j.batchSize > 0 {
			oldest, newest = min(oldest, j.oldest), max(newest, j.newest)
			b.step = max(b.step, j.batchSize) // smaller steps would decode a batch many times
		}
	}
	if oldest <= newest {
		b.oldest, b.bound = oldest, newest
	}
	for i := 1; i < len(b.hits); i++ {
		b.hits[i].turn = max(b.hits[i].turn, b.hits[i-1].turn)
	}
}

// findHits notes the selected records of a batch.
func (j *job) findHits(recs *batch.Records) error {
	h := &recs.Header
	if h.Count > 0 && h.LastOffset() >= j.only.From && h.LeastOffset() < j.only.To {
		if j.batchSize == 0 || h.MaxTimestamp < j.oldest {
			j.oldest = h.MaxTimestamp
		}
		j.newest, j.batchSize = max(j.newest, h.MaxTimestamp), max(j.batchSize, int64(h.Count))
	}
	for c, r := j.candidates(recs), new(batch.Record); c.next(r); {
		j.hits = append(j.hits, hit{offset: r.Offset, timestamp: r.Timestamp, turn: r.Timestamp})
	}
	return j.batchError(recs)
}
