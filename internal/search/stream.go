package search

import (
	"context"
	"sync"
)

// The sizes of parts of a log, in bytes. The first one is small, so that the first lines come soon.
const (
	leastPart = 16 << 10
	firstPart = 64 << 10
	mostPart  = 4 << 20
	// mostText is how many bytes of lines a job should have at most, so that they stay in the processor's cache.
	mostText = 1 << 20
)

// A stream searches a span. Its goroutine starts jobs in the order of their offsets, and the
// merge takes them in that order.
type stream struct {
	*Search
	span

	mu      sync.Mutex
	changed sync.Cond
	// queue has the jobs that the merge hasn't taken yet. ended is set when no more will come.
	queue []*job
	ended bool
	// jobs is how many the merge hasn't finished. running of them haven't ended, and the others hold memory.
	jobs, running int
	held          int64
	// selected is how many records the jobs have found. isEnough is set if the merge will probably need no more.
	selected int64
	isEnough bool
	// partSize is the size of the next part, and expected the memory that a job needs for it.
	partSize, expected int64
}

func (s *Search) newStream(r span) *stream {
	st := &stream{Search: s, span: r, partSize: min(max(s.memory.share()/4, leastPart), firstPart), expected: s.memory.half}
	if s.cutsFetches {
		st.partSize = leastCut
	}
	st.changed.L = &st.mu
	return st
}

// update calls a function that changes the state of the stream.
func (s *stream) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.changed.Broadcast()
}

// run starts the jobs for the offsets from one on, and returns when they have ended.
func (s *stream) run(ctx context.Context, from int64) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	defer s.update(func() { s.ended = true })
	defer context.AfterFunc(ctx, func() { s.update(func() {}) })()
	rest := firstRest(s.End - from)
	for first := from; from < s.End; {
		size, isAlone := s.awaitRoom(ctx, rest)
		weight, err := s.fetches.acquire(ctx, size, s.memory.merges.Load())
		if err != nil {
			return
		}
		j := s.newJob(from, s.End, isAlone)
		// The output may end long before the turn of a partition. But a cluster would take a round trip for each one that comes.
		j.saves = isAlone && (from > first || s.cutsFetches)
		part := j.read(ctx, size)
		s.fetches.note(size, part.Bytes)
		next := j.only.To
		j.end = next // the next job has the rest
		s.update(func() { s.queue, s.jobs, s.running = append(s.queue, j), s.jobs+1, s.running+1 })
		jobs.Go(func() {
			defer close(j.done)
			defer s.fetches.release(weight)
			_ = s.readers.Acquire(context.Background(), 1) // can't be canceled, and the other jobs end with ctx
			defer s.readers.Release(1)
			j.scan(ctx, part)
			s.update(func() { s.noteResult(j, part.Bytes) })
		})
		if next == from {
			return
		}
		rest = restSize(part.Bytes, next-from, s.End-next)
		from = next
	}
}

// restSize returns a size that is probably enough for the offsets that are left, if the last offsets have had some bytes.
func restSize(bytes, offsets, left int64) int64 {
	if bytes == 0 { // they were aborted, or removed
		return mostPart
	}
	return int64(min(1.25*float64(bytes)/float64(offsets)*float64(left)+leastPart, mostPart))
}

func (s *stream) newJob(from, to int64, isAlone bool) *job {
	j := &job{s: s, only: s.times, end: to, next: from, newest: -1, isAlone: isAlone, done: make(chan struct{})}
	j.only.From, j.only.To = from, to
	return j
}

// awaitRoom waits until another job may start, or the context ends. One job may always run. A second one lets the
// merge continue without a pause. More are for the cores, if few lines are found or there are few partitions. The part is at
// most rest, because a small read can share its request.
func (s *stream) awaitRoom(ctx context.Context, rest int64) (partSize int64, isAlone bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ctx.Err() == nil && s.jobs > 0 {
		need := s.held + int64(s.running+1)*s.expected
		if !s.isEnough && (need <= s.memory.ahead() || s.jobs == 1 && need <= s.memory.share()) {
			break
		}
		if s.running == 0 && !s.isEnough {
			s.readAhead(ctx, rest)
		}
		s.changed.Wait()
	}
	if s.cutsFetches && ctx.Err() == nil {
		s.readAhead(ctx, rest)
	}
	return min(s.partSize, rest), s.jobs == 0
}

// noteResult chooses the size of the next parts by what a job has found in some bytes. The caller must hold mu.
func (s *stream) noteResult(j *job, bytes int64) {
	j.weight = j.memory
	if j.stopped { // so would the next one
		j.weight += s.memory.half
	}
	s.running--
	s.held += j.weight
	s.selected += j.found()
	s.isEnough = s.isEnough || j.isLast || s.reachesLimit(s.selected)
	want := s.wantedText()
	least := int64(leastPart)
	if s.cutsFetches {
		least = leastCut
	}
	s.partSize = max(min(bytes*want/j.weight, mostPart), least)
	s.expected = j.weight * max(s.partSize, bytes) / max(bytes, least)
}

// wantedText returns how many bytes of lines a job should have.
func (s *stream) wantedText() int64 {
	switch {
	case s.cutsFetches: // the fetches need the memory
		return min(s.memory.share()/8, mostText)
	case s.info.SmallReads > 0: // each job takes a round trip
		return min(s.memory.share()/2, mostText)
	}
	return min(s.memory.share()/4, mostText)
}

// take returns the next job when it has ended, or nil after the last one.
func (s *stream) take() *job {
	var j *job
	s.update(func() {
		for len(s.queue) == 0 && !s.ended {
			s.changed.Wait()
		}
		if len(s.queue) > 0 {
			j, s.queue[0], s.queue = s.queue[0], nil, s.queue[1:]
		}
	})
	if j != nil {
		<-j.done
	}
	return j
}

// finish tells the stream that the merge has printed all lines for the offsets of a job that it has taken.
func (s *stream) finish(j *job) {
	s.update(func() { s.jobs, s.held = s.jobs-1, s.held-j.weight })
}

// searchRest continues a job that hasn't searched all of its offsets.
func (s *stream) searchRest(ctx context.Context, j *job) *job {
	rest := s.newJob(j.next, j.end, true)
	rest.isTurn, rest.saves, rest.isLast, rest.weight = j.stopped, true, j.isLast, j.weight
	if j.overflow == nil || rest.load(j.overflow) != nil { // the log still has the records
		rest.scan(ctx, rest.read(ctx, min(max(s.memory.share(), leastPart), mostPart)))
	}
	return rest
}
