package remote

import (
	"context"
	"sync"
	"sync/atomic"

	"klogfs/batch"
)

// firstProducer is the ID with which all partitions of a topic begin. Each has its own sequence numbers. The ID is asked
// for while the configuration is read, which saves the first write a round trip.
type firstProducer struct {
	once sync.Once
	// answer is nil until the request is made.
	answer atomic.Pointer[producerAnswer]
}

// producerAnswer has a valid ID if ok is set, once done is closed.
type producerAnswer struct {
	done chan struct{}
	id   batch.Producer
	ok   bool
}

// start makes one attempt in the background, at the first call. If that fails, each partition asks for an ID of its own.
func (f *firstProducer) start(t *Topic) {
	f.once.Do(func() {
		r, err := t.partitions()[0].replica()
		if err != nil {
			return
		}
		answer := &producerAnswer{done: make(chan struct{})}
		f.answer.Store(answer)
		go func() {
			defer close(answer.done)
			ctx, cancel := context.WithTimeout(t.s.ctx, configPatience)
			defer cancel()
			id, epoch, err := t.s.client.NewProducer(ctx, r)
			answer.id = batch.Producer{ID: id, Epoch: epoch}
			answer.ok = err == nil
		}()
	})
}

// wait returns the ID, if there is one.
func (f *firstProducer) wait(ctx context.Context) (id batch.Producer, ok bool) {
	answer := f.answer.Load()
	if answer == nil {
		return id, false
	}
	select {
	case <-answer.done:
		return answer.id, answer.ok
	case <-ctx.Done():
		return id, false
	}
}
