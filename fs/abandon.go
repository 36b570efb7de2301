package fs

import (
	"context"
	"syscall"

	"klogfs/logstore/format"
)

// A job runs a function that can be stuck where its context has no effect, such as in the wait for a schema. A program
// can't exit before its request is answered, so the request must be able to leave the job behind.
type job[T any] struct {
	cancel func()
	done   chan struct{}
	// value and err are valid when done is closed.
	value T
	err   error
}

func startJob[T any](m *Mount, f func(context.Context) (T, error)) *job[T] {
	ctx, cancel := context.WithCancel(context.Background())
	j := &job[T]{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(j.done)
		defer cancel()
		defer func() {
			if cause := recover(); cause != nil { // as for a panic in the request itself
				j.err = syscall.Errno(m.panicked(cause))
			}
		}()
		j.value, j.err = f(ctx)
	}()
	return j
}

// await waits until the job or the context has ended. It returns only the context's error.
func (j *job[T]) await(ctx context.Context) error {
	select {
	case <-j.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// abandonable is like untilEnded, but leaves f to end in the background.
func abandonable[T any](request context.Context, m *Mount, f func(context.Context) (T, error)) (value T, err error) {
	j := startJob(m, f)
	if err := m.untilEnded(request, j.await); err != nil {
		j.cancel()
		return value, err
	}
	return j.value, j.err
}

// waitsForSchemas reports whether text in a format may have to wait for a schema.
func (m *Mount) waitsForSchemas(f format.Format) bool { return f.Decodes() && m.opts.Schemas != nil }

// dropRead cancels a read, and releases its text when it has ended.
func dropRead(j *job[reply]) {
	j.cancel()
	go func() {
		<-j.done
		j.value.Done()
	}()
}
