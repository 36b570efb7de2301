package topictext

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Of the merges with more than widePartitions, only wideMerges run at a time.
	widePartitions, wideMerges = 128, 3
	// A time slice lasts leastSlice, or slicePerStart times as long as its first piece has taken, which the next slice must repeat.
	leastSlice, slicePerStart = 250 * time.Millisecond, 4
	// readerPause is how long a merge waits for its reader while other merges wait.
	readerPause = 100 * time.Millisecond
	// stuckTime is how long a merge may hold up the others without making a piece, as in an outage. It then goes on without its slot.
	stuckTime = 5 * time.Second
)

// errPreempted ends a merge that must be started again for its next piece.
var errPreempted = errors.New("other merges are waiting")

// A scheduler limits how many merges of wide topics run at a time, and gives them time slices.
//
// The search.Budget can't replace it. The budget counts only lines, and never makes a merge wait. But each merge also has a goroutine
// and its state for each partition. Without the scheduler, 20 readers of 2,000 partitions took 490 MiB instead of 330, and twice
// the CPU time: they exceeded the memory limit of the garbage collector.
//
// A semaphore alone wouldn't do either. A merge runs as long as its reader likes, so three slow readers would block all others.
type scheduler struct {
	// running has the slots. starting is one more, for the beginning of a text, so that head needn't wait behind long reads.
	running, starting chan struct{}
	waiting           atomic.Int32
}

func newScheduler() *scheduler {
	return &scheduler{running: make(chan struct{}, wideMerges), starting: make(chan struct{}, 1)}
}

// A timeSlice is the time for which one merge has a slot. Its methods accept nil, for a merge that needs none.
type timeSlice struct {
	scheduler *scheduler
	// begun is when the merge has got the slot. ends may be zero before the first piece.
	begun, ends time.Time
	stuck       *time.Timer
	freeSlot    func()
}

// await waits for a time slice, if a merge of some partitions needs one. The caller must release it.
func (s *scheduler) await(ctx context.Context, partitions int, isStart bool) (*timeSlice, error) {
	if partitions <= widePartitions {
		return nil, nil
	}
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	var starting chan struct{}
	if isStart {
		starting = s.starting
	}
	t := &timeSlice{scheduler: s}
	slots := s.running
	select {
	case s.running <- struct{}{}:
	case starting <- struct{}{}:
		slots = starting
		t.ends = time.Now()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	t.begun = time.Now()
	t.freeSlot = sync.OnceFunc(func() { <-slots })
	t.stuck = time.AfterFunc(stuckTime, t.freeSlot)
	return t, nil
}

func (t *timeSlice) release() {
	if t != nil {
		t.stuck.Stop()
		t.freeSlot()
	}
}

// isWanted reports whether other merges wait.
func (t *timeSlice) isWanted() bool { return t != nil && t.scheduler.waiting.Load() > 0 }

// noteWork is called for each piece, and while the reader pauses.
func (t *timeSlice) noteWork() {
	if t == nil {
		return
	}
	t.stuck.Reset(stuckTime)
	if t.ends.IsZero() {
		t.ends = t.begun.Add(max(leastSlice, slicePerStart*time.Since(t.begun)))
	}
}

func (t *timeSlice) isOver() bool { return t.isWanted() && time.Now().After(t.ends) }
