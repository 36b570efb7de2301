package topictext

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A merge needs a goroutine for each partition, which no budget counts. So of those with more than widePartitions, only wideMerges
	// run at a time.
	widePartitions, wideMerges = 128, 3
	// A turn lasts leastTurn, or turnPerStart times as long as its first piece has taken, which the next turn must repeat.
	leastTurn, turnPerStart = 250 * time.Millisecond, 4
	// readerPause is how long a merge waits for its reader while others wait for a turn.
	readerPause = 100 * time.Millisecond
	// stuckTime is how long a merge may hold up the others without making a piece, as in an outage. It then goes on without a turn.
	stuckTime = 5 * time.Second
)

// errTurnOver ends a merge that must be started again for its next piece.
var errTurnOver = errors.New("other merges are waiting")

// turns lets wide merges run in turn.
type turns struct {
	// starting is one more place, for the beginning of a text. So head needn't wait behind long reads.
	running, starting chan struct{}
	waiting           atomic.Int32
}

func newTurns() *turns {
	return &turns{running: make(chan struct{}, wideMerges), starting: make(chan struct{}, 1)}
}

// A turn is that of one merge. Its methods accept nil, for a merge that needs none.
type turn struct {
	all *turns
	// begun is when the merge has got it. ends may be zero before the first piece.
	begun, ends time.Time
	stuck       *time.Timer
	giveBack    func()
}

// take waits for a turn, if a merge of some partitions needs one. The caller must release it.
func (all *turns) take(ctx context.Context, partitions int, isStart bool) (*turn, error) {
	if partitions <= widePartitions {
		return nil, nil
	}
	all.waiting.Add(1)
	defer all.waiting.Add(-1)
	var starting chan struct{}
	if isStart {
		starting = all.starting
	}
	t := &turn{all: all}
	place := all.running
	select {
	case all.running <- struct{}{}:
	case starting <- struct{}{}:
		place = starting
		t.ends = time.Now()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	t.begun = time.Now()
	t.giveBack = sync.OnceFunc(func() { <-place })
	t.stuck = time.AfterFunc(stuckTime, t.giveBack)
	return t, nil
}

func (t *turn) release() {
	if t != nil {
		t.stuck.Stop()
		t.giveBack()
	}
}

// isWanted reports whether other merges wait.
func (t *turn) isWanted() bool { return t != nil && t.all.waiting.Load() > 0 }

// noteWork is called for each piece, and while the reader pauses.
func (t *turn) noteWork() {
	if t == nil {
		return
	}
	t.stuck.Reset(stuckTime)
	if t.ends.IsZero() {
		t.ends = t.begun.Add(max(leastTurn, turnPerStart*time.Since(t.begun)))
	}
}

func (t *turn) isOver() bool { return t.isWanted() && time.Now().After(t.ends) }
