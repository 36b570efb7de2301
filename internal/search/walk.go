package search

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
)

// walkPart is the largest part of a walk, in bytes.
const walkPart = 1 << 20

// A walk reads some offsets of a span before the search prints anything.
type walk struct {
	span
	from, to int64
	// size is that of the first part, in bytes.
	size int64
	// visit is called for each batch, on all cores.
	visit func(*job, *batch.Records) error
	// passesDamage is for the jobs. ignoresSince makes them see the records before Options.Since, too.
	passesDamage, ignoresSince bool
}

// walk does a walk. take gets its jobs in the order of their offsets, and ends the walk by returning false.
func (s *Search) walk(ctx context.Context, w walk, take func(*job) bool) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	st, from, to, size := &stream{Search: s, span: w.span}, w.from, w.to, w.size
	var started []*job
	for from < to || len(started) > 0 {
		if from >= to || len(started) >= s.info.Readers || len(started) > 0 && isDone(started[0]) {
			j := started[0]
			if <-j.done; !take(j) {
				return
			}
			started[0], started = nil, started[1:]
			continue
		}
		weight, err := s.fetches.acquire(ctx, size, 1)
		if err != nil {
			return
		}
		j := st.newJob(from, to, false)
		if j.passesDamage = w.passesDamage; w.ignoresSince {
			j.only.Since = math.MinInt64
		}
		part := j.read(ctx, size)
		s.fetches.note(size, part.Bytes)
		if j.end, started = j.only.To, append(started, j); j.end == from {
			to = from
		}
		from, size = j.end, min(2*size, walkPart)
		running.Go(func() {
			defer close(j.done)
			defer s.fetches.release(weight)
			_ = s.readers.Acquire(context.Background(), 1) // can't be canceled, and the other jobs end with ctx
			defer s.readers.Release(1)
			j.eachBatch(ctx, part, w.visit)
			j.bytes = part.Bytes
			s.progress.add(j, part.Bytes)
		})
	}
}

func isDone(j *job) bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// inParallel calls a function for the numbers below n, for as many at once as the source allows. The first error ends the others.
func (s *Search) inParallel(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(s.info.Readers)
	for i := range n {
		g.Go(func() error { return f(running, i) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// reportSkipped reports what a walk has skipped. The search doesn't repeat that when it reads the same offsets again.
func (s *Search) reportSkipped(at *position, notes []error) {
	for _, err := range notes {
		s.report(at, err)
		s.skipped[err.Error()] = true
	}
}
