package search

import (
	"context"
	"sync"
)

// A head is the next record of a stream.
type head struct {
	timestamp int64
	// runs has those of the job that aren't printed yet, and printed is where they begin in its text. The record is
	// in the first run. Without a run, the job has stopped at the record, or the record is in a later job and timestamp
	// is only a lower bound.
	runs    []run
	text    []byte
	printed int
	// cached is how far the text is in the processor's cache. Without sum, the compiler would drop the reads that put it there.
	cached int
	sum    byte
	job    *job
	s      *stream
	// index is that of its span.
	index int
	// cancel ends the stream.
	cancel context.CancelFunc
}

// merge searches some spans at once, and prints their lines.
func (s *Search) merge(ctx context.Context, spans []span) error {
	var streams sync.WaitGroup
	s.memory = s.budget.join(len(spans))
	s.isUnordered = s.opts.Printer == nil || len(spans) == 1 && s.joinsRecords()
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
	var waiting queue
	for i := range heads {
		h := &heads[i]
		h.begin(h.s.take())
		found, err := h.advance(ctx)
		if err != nil {
			return err
		}
		if found {
			waiting = append(waiting, turn{h.timestamp, i})
		}
	}
	for waiting.init(); len(waiting) > 0; {
		hasPrinted, err := s.printRuns(heads, waiting)
		if err != nil || s.isComplete() {
			return err
		}
		h := &heads[waiting[0].stream]
		if !hasPrinted {
			h.nextJob(ctx)
		}
		switch found, err := h.advance(ctx); {
		case err != nil:
			return err
		case found:
			waiting.replace(0, turn{h.timestamp, waiting[0].stream})
		default:
			waiting = waiting.withoutFirst()
		}
	}
	return nil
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

// printRuns prints lines until the first head in the queue has none. It reports whether the last line was of that head. It
// locks the output only once, because each line may be of another head.
func (s *Search) printRuns(heads []head, waiting queue) (hasPrinted bool, _ error) {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	mayJoin := s.tracker() == nil
	for h := &heads[waiting[0].stream]; len(h.runs) > 0; h = &heads[waiting[0].stream] {
		start := h.printed
		var next int64
		for more := true; more; {
			s.found += h.runs[0].records
			h.printed = h.runs[0].end
			next = h.runs[0].next
			h.runs = h.runs[1:]
			more = mayJoin && len(h.runs) > 0 && !s.isComplete() && waiting.staysFirst(h.runs[0].timestamp)
		}
		var err error
		if s.put == nil {
			err = s.out.write(h.text[start:h.printed])
		} else {
			err = s.put(waiting[0].stream, h.text[start:h.printed], next)
		}
		if err != nil || len(h.runs) == 0 || s.isComplete() {
			return true, err
		}
		h.prefetch()
		waiting.replace(0, turn{h.runs[0].timestamp, waiting[0].stream})
	}
	return false, nil
}

// prefetch loads the next lines into the processor's cache together. It can't foresee the reads of dozens of texts, and
// would wait for each line.
func (h *head) prefetch() {
	const cacheLine, ahead, runsAhead = 64, 1024, 12
	if h.runs[0].end <= h.cached {
		return
	}
	h.cached = min(h.printed+ahead, len(h.text))
	for i := h.printed; i < h.cached; i += cacheLine {
		h.sum += h.text[i]
	}
	for i := 0; i < min(len(h.runs), runsAhead); i += cacheLine / runSize {
		h.sum += byte(h.runs[i].end)
	}
}

// begin makes a job the current one. It is nil after the last.
func (h *head) begin(j *job) {
	if h.job = j; j != nil {
		h.runs, h.text, h.printed = j.runs, j.text, 0
		h.cached = 0
		if h.s.opts.Tail == nil || !h.s.isFirstRound { // takeTail has counted them
			h.s.failures.add(j.failures)
		}
	}
}

// advance finds the timestamp of the stream's next record, and reports whether it has one. It returns an error if the
// search must end.
func (h *head) advance(ctx context.Context) (bool, error) {
	for h.job != nil {
		if len(h.runs) > 0 {
			h.timestamp = h.runs[0].timestamp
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
			h.timestamp = j.nextTime
			return true, nil
		case j.isLast && j.next == j.end:
			h.stop()
			h.s.at.hasEnded = true
			return false, nil
		case h.s.opts.Grace != nil && j.newest >= 0: // earlier lines of other partitions needn't wait for the next match
			h.timestamp = j.newest - h.s.opts.Grace.Milliseconds()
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
	for _, err := range h.job.notes {
		h.s.report(h.s.at, err)
	}
	h.s.at.next, h.runs, h.text = h.job.next, nil, nil
	h.job.free()
	if h.s.opts.Limit > 0 { // the output may end before the next record of this partition
		return nil
	}
	return h.s.pass(h.index, h.job.next)
}

// pass notes that the span with an index has no more lines below an offset.
func (s *Search) pass(index int, next int64) error {
	if s.put == nil {
		return nil
	}
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	return s.put(index, nil, next)
}
