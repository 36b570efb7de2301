package recent

import (
	"context"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore"
)

// patience is how long a write waits for a Look, which can only cause warnings.
const patience = time.Second

// A Look reads the last records of a topic in the background, at most once, so that a writer doesn't wait for a distant cluster.
// It is safe for concurrent use.
type Look struct {
	read   func(hasEnds func()) []Record
	reader *Reader
	topic  string

	mu sync.Mutex
	// done is nil before the first check, and is closed when the last one has returned.
	done    chan struct{}
	records []Record
}

// NewLook returns a Look for a writer that begins now. ctx ends the read.
func (r *Reader) NewLook(ctx context.Context, topic string) *Look {
	begun := time.Now()
	return &Look{reader: r, topic: topic, read: func(hasEnds func()) []Record {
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

// CheckQuickly is like Check, for a function that never waits. If the records of a local source are still known, it needs
// no goroutine, which would slow down each echo of a shell loop.
func (l *Look) CheckQuickly(ctx context.Context, check func([]Record)) {
	if records := l.reader.known(ctx, l.topic); len(records) > 0 {
		check(records)
		return
	}
	l.Check(check)
}

// known returns the last records of a topic if that needs no wait.
func (r *Reader) known(ctx context.Context, name string) []Record {
	t := r.topic(topicEnd{name: name})
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	default:
		return nil
	}
	if !t.answers(time.Time{}) || r.source.Info().Slow() {
		return nil
	}
	first, err := r.source.Log(ctx, logstore.TopicPartition{Topic: name})
	if err != nil || first != t.first {
		return nil
	}
	return t.records
}

// Wait returns when the checks have returned, or ctx has ended.
func (l *Look) Wait(ctx context.Context) { l.wait(ctx, false) }

// WaitBriefly is like Wait, but gives up if the source is very slow.
func (l *Look) WaitBriefly(ctx context.Context) { l.wait(ctx, true) }

func (l *Look) wait(ctx context.Context, briefly bool) {
	l.mu.Lock()
	done := l.done
	l.mu.Unlock()
	if done == nil {
		return
	}
	var timeout <-chan time.Time
	if briefly {
		timeout = time.After(timelimit.Of(patience))
	}
	select {
	case <-done:
	case <-timeout:
	case <-ctx.Done():
	}
}
