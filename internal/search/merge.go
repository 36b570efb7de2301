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
	// runs is a part of near, and the job's other runs are in later. The next runs of thousands of jobs would be on more pages than
	// the processor keeps track of.
	near  [8]run
	later []run
	job   *job
	s     *stream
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
		if err != nil {
			return err
		}
		if s.isComplete() {
			s.reportPassed(heads)
			return nil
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
			if h.runs[0].records == 0 {
				s.failures.isReached = true
			}
			h.printed = h.runs[0].end
			next = h.runs[0].next
			h.dropRun()
			more = mayJoin && len(h.runs) > 0 && h.runs[0].end-start <= s.longestRun && !s.isComplete() && waiting.staysFirst(h.runs[0].timestamp)
		}
		s.due = append(s.due, dueLines{h.text[start:h.printed], waiting[0].stream, next})
		if len(h.runs) == 0 || s.isComplete() {
			return true, s.printDue()
		}
		waiting.replace(0, turn{h.runs[0].timestamp, waiting[0].stream})
		if len(s.due) < mostDue {
			continue
		}
		if err := s.printDue(); err != nil {
			return true, err
		}
	}
	return false, s.printDue()
}

// dueLines are lines whose turn has come. They end the records of a stream below the offset next.
type dueLines struct {
	text   []byte
	stream int
	next   int64
}

const mostDue = 256

// printDue prints the lines that are due. It first loads all of them into the processor's cache together. The processor can't
// foresee the reads of dozens of texts, and would wait for each line.
func (s *Search) printDue() (err error) {
	const cacheLine, ahead = 64, 256
	due := s.due
	s.due = due[:0]
	var bytes int64
	for _, lines := range due {
		bytes += int64(len(lines.text))
		start := lines.text[:min(len(lines.text), ahead)]
		for i := len(start) - 1; i >= 0; i -= cacheLine {
			s.sum += start[i]
		}
		if len(start) > 0 {
			s.sum += start[0]
		}
	}
	s.wanted.Add(bytes)
	for i := 0; i < len(due) && err == nil; i++ {
		if lines := &due[i]; s.put == nil {
			err = s.out.write(lines.text)
		} else {
			err = s.put(lines.stream, lines.text, lines.next)
		}
	}
	return err
}

func (h *head) dropRun() {
	h.runs = h.runs[1:]
	if len(h.runs) == 0 {
		h.loadRuns()
	}
}

func (h *head) loadRuns() {
	h.runs = h.near[:copy(h.near[:], h.later)]
	h.later = h.later[len(h.runs):]
}

// begin makes a job the current one. It is nil after the last.
func (h *head) begin(j *job) {
	if h.job = j; j != nil {
		h.later, h.text, h.printed = j.runs, j.text, 0
		h.loadRuns()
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
	h.reportNotes()
	h.s.at.next, h.later, h.text = h.job.next, nil, nil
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
