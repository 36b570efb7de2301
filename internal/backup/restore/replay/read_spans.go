package replay

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/kafka/cluster"
)

// spanReader is a backReader with several fetches in flight. It knows where each begins before it has the answers to the others.
type spanReader struct {
	*replay
	all share
	// ctx ends after an error.
	ctx  context.Context
	stop context.CancelFunc
	// memory limits the bytes in flight to mostBytes. fetches has them in the order in which they are read.
	memory    *semaphore.Weighted
	mostBytes int
	fetches   chan *spanFetch
	running   sync.WaitGroup
}

type spanFetch struct {
	span
	answer chan cluster.Answer
}

func (r *replay) newSpanReader(ctx context.Context, all share) *spanReader {
	const mostFetches = 256
	s := &spanReader{replay: r, all: all, fetches: make(chan *spanFetch, mostFetches)}
	s.mostBytes = bytesAtOnce(all.brokers, r.readLimit) * 3 / 2
	s.ctx, s.stop = context.WithCancel(ctx)
	s.memory = semaphore.NewWeighted(int64(s.mostBytes))
	s.running.Go(func() {
		for f := range s.fetches {
			if s.ctx.Err() == nil && !s.readSpan(f) {
				s.stop()
			}
			s.memory.Release(int64(f.bytes))
		}
	})
	return s
}

func (s *spanReader) add(spans []span) {
	for _, span := range spans {
		span.bytes = min(span.bytes, s.mostBytes)
		if s.memory.Acquire(s.ctx, int64(span.bytes)) != nil {
			return
		}
		f := &spanFetch{span, make(chan cluster.Answer, 1)}
		s.running.Go(func() { f.answer <- s.fetch(span.p, span.from, span.bytes) })
		s.fetches <- f
	}
}

func (s *spanReader) finish() {
	if s.all.hasFailed() {
		s.stop()
	}
	close(s.fetches)
	s.running.Wait()
	s.stop()
}

func (s *spanReader) fetch(p *partition, offset int64, bytes int) cluster.Answer {
	f, err := s.Cluster.Fetch(s.ctx, p.leader, offset, bytes, 0)
	return cluster.Answer{Err: err, HighWatermark: f.End, Batches: f.Batches}
}

// readSpan moves a check past a span, and reports whether it could. One fetch isn't enough at the end of a segment, or if other
// producers have written before the span or within it.
func (s *spanReader) readSpan(f *spanFetch) bool {
	c := &f.p.check.cursor
	if !s.readTo(f.p, f.from, s.mostBytes/3) {
		return false
	}
	if !s.take(f.p, <-f.answer) {
		return false
	}
	rest := float64(f.to-c.at) / float64(f.to-f.from)
	return s.readTo(f.p, f.to, int(rest*float64(f.bytes))+f.bytes/8)
}

// readTo moves a check to an offset with fetches of some bytes, and reports whether it could.
func (s *spanReader) readTo(p *partition, offset int64, bytes int) bool {
	for p.check.at < offset {
		at := p.check.at
		if !s.take(p, s.fetch(p, at, max(bytes, 1))) || p.check.at == at {
			return false
		}
	}
	return true
}

// take adds an answer to a check, and reports whether it could.
func (s *spanReader) take(p *partition, a cluster.Answer) bool {
	err := s.readAnswer(p, &p.check.cursor, &a, addToCheck)
	s.readLimit.Wait(s.ctx, len(a.Batches), s.progress)
	return err == nil
}
