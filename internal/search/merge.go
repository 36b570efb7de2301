package search

import (
	"context"
	"math"
	"sync"
)

// A head is the rest of a stream's current job.
type head struct {
	// runs has those that aren't printed yet, and printed is where they begin in the text. Without a run, the job has stopped at
	// the next record, or that is in a later job.
	runs    []run
	text    []byte
	printed int
	// first and last are the timestamps of the runs when the job began. Without runs, both are a lower bound for the next record.
	first, last int64
	job         *job
	s           *stream
	// index is that of its span.
	index int
	// cancel ends the stream.
	cancel context.CancelFunc
}

// merge searches some spans at once, and prints their lines.
func (s *Search) merge(ctx context.Context, spans []span) error {
	var streams sync.WaitGroup
	s.memory = s.budget.join(len(spans))
	countsAll := s.opts.Printer == nil && (s.opts.Limit == 0 || s.opts.Filter.Where == nil) // else the turn of a failure matters
	s.isUnordered = countsAll || len(spans) == 1 && s.joinsRecords()
	defer s.memory.leave()
	heads := make([]head, len(spans))
	defer freeJobs(heads)
	defer streams.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for i, r := range spans {
		ctx, cancel := context.WithCancel(ctx)
		stream, from := s.newStream(r), r.at.next
		heads[i] = head{s: stream, index: i, cancel: cancel}
		streams.Go(func() { stream.run(ctx, from) })
	}
	return s.mergeJobs(ctx, heads)
}

// mergeJobs takes the job that ends first, and prints the lines of all streams up to there. No later job can have an earlier one.
func (s *Search) mergeJobs(ctx context.Context, heads []head) error {
	lines := newStretch(heads, min(s.longestRun/4, stretchBytes))
	var ends queue
	for i := range heads {
		h := &heads[i]
		h.begin(h.s.take())
		found, err := h.advance(ctx)
		if err != nil {
			return err
		}
		if found {
			lines.waiting = lines.waiting.with(turn{h.first, i})
			ends = ends.with(turn{h.last, i})
		}
	}
	for len(ends) > 0 {
		h := &heads[ends[0].stream]
		hasLines := len(h.runs) > 0
		if err := s.printUpTo(lines, ends[0]); err != nil {
			return err
		}
		if s.isComplete() {
			s.reportPassed(heads)
			return nil
		}
		if !hasLines {
			h.nextJob(ctx)
		}
		switch found, err := h.advance(ctx); { // it is now first in both queues
		case err != nil:
			return err
		case found:
			lines.waiting.replace(0, turn{h.first, h.index})
			ends.replace(0, turn{h.last, h.index})
		default:
			lines.waiting = lines.waiting.withoutFirst()
			ends = ends.withoutFirst()
		}
	}
	return nil
}

// printUpTo prints the lines up to the last turn of a job, unless the output ends earlier.
func (s *Search) printUpTo(lines *Stretch, last turn) error {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	for !s.isComplete() && lines.moveOn(last, s.mostRuns()) {
		records, hasFailure := lines.count()
		s.found += records
		s.failures.isReached = s.failures.isReached || hasFailure
		s.wanted.Add(int64(lines.Size()))
		if err := s.put(lines); err != nil {
			return err
		}
	}
	return nil
}

// mostRuns returns how many runs may be printed before the limit must be checked. With a limit, a printed run has one record at most.
func (s *Search) mostRuns() int64 {
	if s.opts.Limit == 0 {
		return math.MaxInt64
	}
	return s.opts.Limit - s.found
}

// write is the default of put.
func (s *Search) write(lines *Stretch) error { return s.out.write(lines.Text()) }

// reportPassed reports the notes of the jobs within which the output has ended. A group commits their first lines, and would
// otherwise pass deleted or damaged records in silence.
func (s *Search) reportPassed(heads []head) {
	for i := range heads {
		if h := &heads[i]; s.tracker() != nil && h.job != nil {
			h.reportNotes()
		}
	}
}

func (h *head) reportNotes() {
	for _, err := range h.job.notes {
		h.s.report(h.s.at, err)
	}
	h.job.notes = nil
}

// freeJobs lets the next merge use the memory of one that has ended early.
func freeJobs(heads []head) {
	for i := range heads {
		h := &heads[i]
		if h.job != nil {
			h.job.free()
		}
		h.stop()
	}
}

// begin makes a job the current one. It is nil after the last.
func (h *head) begin(j *job) {
	if h.job = j; j != nil {
		h.runs = j.runs
		h.text = j.text
		h.printed = 0
		if h.s.opts.Tail == nil || !h.s.isFirstRound { // takeTail has counted them
			h.s.failures.add(j.failures)
		}
	}
}

// advance sets first and last, and reports whether the stream may have more records. It returns an error if the
// search must end.
func (h *head) advance(ctx context.Context) (bool, error) {
	for h.job != nil {
		if len(h.runs) > 0 {
			h.first = h.runs[0].timestamp
			h.last = h.runs[len(h.runs)-1].timestamp
			return true, nil
		}
		j := h.job
		if err := h.endLines(); err != nil {
			return false, err
		}
		switch {
		case j.err != nil:
			h.stop()
			return false, h.s.fail(ctx, h.s.at, j.err)
		case j.stopped:
			h.first, h.last = j.nextTime, j.nextTime
			return true, nil
		case j.isLast && j.next == j.end:
			h.stop()
			h.s.at.hasEnded = true
			return false, nil
		case h.s.opts.Grace != nil && j.newest >= 0: // earlier lines of other partitions needn't wait for the next match
			h.first = j.newest - h.s.opts.Grace.Milliseconds()
			h.last = h.first
			return true, nil
		}
		h.nextJob(ctx)
	}
	return false, ctx.Err()
}

// stop ends the stream, and frees the jobs that the merge hasn't taken.
func (h *head) stop() {
	h.cancel()
	for j := h.s.take(); j != nil; j = h.s.take() {
		j.free()
	}
}

// nextJob replaces a job whose lines are printed.
func (h *head) nextJob(ctx context.Context) {
	if j := h.job; j.next < j.end {
		h.begin(h.s.searchRest(ctx, j))
	} else {
		h.s.finish(j)
		h.begin(h.s.take())
	}
}

// endLines is called when all lines of the job are printed.
func (h *head) endLines() error {
	h.reportNotes()
	h.s.at.next = h.job.next
	h.runs = nil
	h.text = nil
	h.job.free()
	if h.s.opts.Limit > 0 { // the output may end before the next record of this partition
		return nil
	}
	return h.s.pass(h.index, h.job.next)
}

// pass notes that the span with an index has no more lines below an offset.
func (s *Search) pass(index int, next int64) error {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	return s.put(&Stretch{shares: []share{{stream: index, runs: []run{{next: next}}}}, runs: 1})
}
