package caller

import (
	"errors"
	"strconv"
	"syscall"
	"time"
)

// terminationSignals are the signals that ask a process to end, one bit each.
const terminationSignals = 1<<(syscall.SIGHUP-1) | 1<<(syscall.SIGINT-1) | 1<<(syscall.SIGQUIT-1) | 1<<(syscall.SIGKILL-1) | 1<<(syscall.SIGTERM-1)

// SignalInterval is how often the signals of an interrupted caller are looked at.
const SignalInterval = 100 * time.Millisecond

// AwaitTermination calls cancel when a signal asks a thread to end. It returns then, or when done is closed. It waits
// before the first look, so that a request that is about to succeed does so, even if klogfs can't see the thread.
func (id ID) AwaitTermination(done <-chan struct{}, cancel func()) {
	for {
		select {
		case <-done:
			return
		case <-time.After(SignalInterval):
		}
		if id.isTerminating() {
			cancel()
			return
		}
	}
}

// WhenTerminated returns a channel that is closed if a thread's request is interrupted by a signal that asks it to end.
// Call stop when the request has ended.
func (id ID) WhenTerminated(interrupted <-chan struct{}) (terminated <-chan struct{}, stop func()) {
	const quick = 10 * time.Millisecond // a goroutine would slow down the requests that end before
	ended, done := make(chan struct{}), make(chan struct{})
	watch := time.AfterFunc(quick, func() {
		select {
		case <-interrupted:
			id.AwaitTermination(done, func() { close(ended) })
		case <-done:
		}
	})
	return ended, func() {
		watch.Stop()
		close(done)
	}
}

// isTerminating reports whether a thread has a pending signal that asks it to end. If klogfs
// can't see the thread, it returns true, because any signal may be one.
func (id ID) isTerminating() bool {
	status := id.read("status")
	var err error
	signals := func(name string) uint64 {
		set, parseErr := strconv.ParseUint(field(status, name), 16, 64)
		err = errors.Join(err, parseErr)
		return set
	}
	sent := (signals("SigPnd") | signals("ShdPnd")) &^ signals("SigBlk")
	return err != nil || sent&terminationSignals != 0
}
