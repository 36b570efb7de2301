package recent

import (
	"context"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
)

// patience is how long a write waits for a Look, which can only cause warnings.
const patience = time.Second

// A Look reads the last records of a topic in the background, at most once, so that a writer doesn't wait for a distant cluster.
// It is safe for concurrent use.
type Look struct {
	read func(hasEnds func()) []Record

	mu sync.Mutex
	// done is nil before the first check, and is closed when the last one has returned.
	done    chan struct{}
	records []Record
}

// NewLook returns a Look for a writer that begins now. ctx ends the read.
func (r *Reader) NewLook(ctx context.Context, topic string) *Look {
	begun := time.Now()
	return &Look{read: func(hasEnds func()) []Record {
		records, err := r.records(ctx, topic, time.Time{}, hasEnds)
		if err == nil && len(records) == 0 { // an earlier writer may have found the topic empty, and filled it
			records, _ = r.records(ctx, topic, begun, hasEnds) // a warning isn't worth a failure
		}
		return records
	}}
}

// Check calls a function in the background, with the records that could be read. The first call returns when it is known where the
// logs end, because the writer's own records would hide the others.
func (l *Look) Check(check func([]Record)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous := l.done
	done := make(chan struct{})
	l.done = done
	hasEnds, noteEnds := context.WithTimeout(context.Background(), timelimit.Of(patience))
	go func() {
		defer close(done)
		if previous == nil {
			l.records = l.read(noteEnds)
		} else {
			<-previous
		}
		noteEnds()
		check(l.records)
	}()
	if previous == nil {
		<-hasEnds.Done()
	}
}

// Wait returns when the checks have returned, or ctx has ended.
func (l *Look) Wait(ctx context.Context) { l.wait(ctx, nil) }

// WaitBriefly is like Wait, but gives up if the source is very slow.
func (l *Look) WaitBriefly(ctx context.Context) { l.wait(ctx, time.After(timelimit.Of(patience))) }

func (l *Look) wait(ctx context.Context, timeout <-chan time.Time) {
	l.mu.Lock()
	done := l.done
	l.mu.Unlock()
	if done == nil {
		return
	}
	select {
	case <-done:
	case <-timeout:
	case <-ctx.Done():
	}
}
