package search

import (
	"container/heap"
	"context"
	"sync"
)

// A head is the next record of a stream.
type head struct {
	timestamp int64
	// order decides between equal timestamps.
	order int
	s     *stream
	// job has the record in the run with the index run. If it has no more runs, it has stopped at the record, or the
	// record is in a later job and timestamp is only a lower bound.
	job *job
	run int
	// cancel ends the stream.
	cancel context.CancelFunc
}

func (h *head) before(other *head) bool {
	return h.timestamp < other.timestamp || h.timestamp == other.timestamp && h.order < other.order
}

// heads implements heap.Interface. The earliest is first.
type heads []*head

func (h heads) Len() int           { return len(h) }
func (h heads) Less(i, j int) bool { return h[i].before(h[j]) }
func (h heads) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *heads) Push(x any) { *h = append(*h, x.(*head)) }

// Pop implements heap.Interface.
func (h *heads) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// merge searches some spans at once, and prints their lines.
func (s *Search) merge(ctx context.Context, spans []span) error {
	var streams sync.WaitGroup
	s.memory = newMemory(s.opts.Memory, len(spans))
	s.isUnordered = s.opts.Printer == nil || len(spans) == 1 && s.opts.Limit == 0
	defer s.memory.spill.close()
	defer streams.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all := make(heads, len(spans))
	for i, r := range spans {
		ctx, cancel := context.WithCancel(ctx)
		stream, from := s.newStream(r), r.at.next
		all[i] = &head{order: i, s: stream, cancel: cancel}
		streams.Go(func() { stream.run(ctx, from) })
	}
	waiting := all[:0]
	for _, h := range all {
		h.job = h.s.take()
		found, err := h.advance(ctx)
		if err != nil {
			return err
		}
		if found {
			waiting = append(waiting, h)
		}
	}
	for heap.Init(&waiting); len(waiting) > 0; {
		h := waiting[0]
		if err := s.printRuns(ctx, waiting); err != nil || s.isComplete() {
			return err
		}
		switch found, err := h.advance(ctx); {
		case err != nil:
			return err
		case found:
			heap.Fix(&waiting, 0)
		default:
			heap.Pop(&waiting)
		}
	}
	return nil
}

// printRuns prints the lines of the first head's job, until another head is earlier.
func (s *Search) printRuns(ctx context.Context, waiting heads) error {
	h := waiting[0]
	j, start := h.job, 0
	if h.run == len(j.runs) {
		h.nextJob(ctx)
		return nil
	}
	if h.run > 0 {
		start = j.runs[h.run-1].end
	}
	for more := true; more; {
		s.found += j.runs[h.run].records
		if h.run++; h.run == len(j.runs) || s.isComplete() {
			break
		}
		h.timestamp = j.runs[h.run].timestamp
		more = (len(waiting) < 2 || h.before(waiting[1])) && (len(waiting) < 3 || h.before(waiting[2]))
	}
	return s.out.write(j.text[start:j.runs[h.run-1].end])
}

// advance finds the timestamp of the stream's next record, and reports whether it has one. It returns an error if the
// search must end.
func (h *head) advance(ctx context.Context) (bool, error) {
	for ; h.job != nil; h.run = 0 {
		j := h.job
		if h.run < len(j.runs) {
			h.timestamp = j.runs[h.run].timestamp
			return true, nil
		}
		h.endLines()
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
		h.job = h.s.searchRest(ctx, j)
	} else {
		h.s.finish(j)
		h.job = h.s.take()
	}
}

// endLines is called when all lines of the job are printed.
func (h *head) endLines() {
	for _, err := range h.job.notes {
		h.s.report(h.s.at, err)
	}
	h.s.at.next, h.run = h.job.next, 0
	h.job.free()
}
