package topictext

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/base/lru"
	"klogfs/internal/source"
)

// countMerges returns where the site counts its merges.
func (s *site) countMerges() *int {
	merges := new(int)
	counting := *s.texts.Source
	counting.NewReader = func(p source.Partition, caching source.Caching) source.Reader {
		if p.TopicPartition().Partition == 0 {
			*merges++
		}
		return s.store.Can.WholeTopics.NewReader(p, caching)
	}
	s.texts.Source = &counting
	return merges
}

// readAsKernel reads a part of a text in requests of 1 MiB, and compares it.
func (s *site) readAsKernel(r *Reader, want []byte, from, to int) {
	for pos := from; pos < to; pos += 1 << 20 {
		end := min(pos+1<<20, to)
		if got, err := read(r, int64(pos), end-pos); err != nil || !bytes.Equal(got, want[pos:end]) {
			s.t.Errorf("the text at %d differs: %v", pos, err)
		}
	}
}

// DuckDB asks for the size, reads the start to find the columns, and then reads it again.
func TestStartIsMergedOnce(t *testing.T) {
	s := newSite(t, 2)
	s.produce(15_000)
	want := s.merged()
	merges := s.countMerges()
	r := s.open()
	s.size(r.Text)
	s.readAsKernel(r, want, 0, len(want))
	s.readAsKernel(r, want, 0, len(want))
	if *merges != 1 {
		t.Errorf("%d merges", *merges)
	}
}

// Each thread of DuckDB reads its own part, and all parts together don't fit into the cache.
func TestThreadsShareOneMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 2)
		s.produce(40_000)
		want := s.merged()
		s.texts.cache = &cache{pieces: lru.New(2<<20, func(_ pieceKey, p *piece) { p.release() })}
		merges := s.countMerges()
		r := s.open()
		const second = 7 << 20
		s.readAsKernel(r, want, 0, 1<<20)
		var thread sync.WaitGroup
		thread.Go(func() { s.readAsKernel(r, want, second, len(want)) })
		synctest.Wait()
		s.readAsKernel(r, want, 1<<20, second)
		thread.Wait()
		if *merges != 1 || len(want) <= second {
			t.Errorf("%d merges for %d bytes", *merges, len(want))
		}
	})
}

func TestFarReadDoesNotStarve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 2)
		s.produce(30_000)
		want := s.merged()
		r := s.open()
		s.readAsKernel(r, want, 0, mostPiece)
		var isDone atomic.Bool
		go func() {
			s.readAsKernel(r, want, len(want)-100, len(want))
			isDone.Store(true)
		}()
		for range 10 {
			<-time.After(40 * time.Millisecond)
			s.readAsKernel(r, want, 0, mostPiece)
		}
		if !isDone.Load() {
			t.Error("the far read still waits for one that repeats itself")
		}
	})
}
