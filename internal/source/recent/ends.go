package recent

import (
	"context"
	"time"

	"klogfs/internal/source"
)

// earlyAge is how long the answer for Prepare can be used.
const earlyAge = time.Second

// earlyLogs is a question for the logs of a topic, before anybody needs them.
type earlyLogs struct {
	topic string
	// done is closed when the other fields are set.
	done     chan struct{}
	answered time.Time
	logs     []source.State
	err      error
}

// Prepare asks where the logs of a topic end, while the writer waits for other answers of a cluster. That saves a round trip if
// the records are needed soon. It reads none.
func (r *Reader) Prepare(ctx context.Context, name string) {
	early := &earlyLogs{topic: name, done: make(chan struct{})}
	r.early.Store(early)
	go func() {
		defer close(early.done)
		early.logs, early.err = r.source.Watch(source.Topics{name}).Logs(ctx)
		early.answered = time.Now()
	}()
}

// logs returns the logs of a topic. Only its first call after Prepare uses that answer.
func (r *Reader) logs(ctx context.Context, name string) ([]source.State, error) {
	if early := r.early.Swap(nil); early != nil && early.topic == name {
		select {
		case <-early.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if early.err == nil && time.Since(early.answered) < earlyAge {
			return early.logs, nil
		}
	}
	return r.source.Watch(source.Topics{name}).Logs(ctx)
}
