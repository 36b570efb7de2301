package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// window has the batches of a flight that the leader hasn't answered. They are the first ones, and share a connection.
type window struct {
	sent   int
	leader cluster.Replica
	// ctx is for their requests. It outlasts an attempt, which ends with the first answer.
	ctx  context.Context
	stop context.CancelFunc
}

// silence is the error of an attempt whose time has ended.
type silence struct{ broker cluster.Broker }

func (e silence) Error() string { return e.broker.String() + " doesn't answer" }

func (silence) Unwrap() error { return context.DeadlineExceeded }

// attempt returns nil once the first batch is stored. Later ones may then be in flight. After an error, none is.
func (f *flight) attempt(ctx context.Context, r cluster.Replica) error {
	if f.window.sent == 0 {
		stored, err := f.prepare(ctx, r)
		if stored || err != nil {
			return err
		}
		f.openWindow(r)
	}
	defer context.AfterFunc(ctx, f.window.stop)()
	for first := f.batches[0]; ; {
		f.fillWindow()
		select {
		case <-f.w.arrived:
		case <-first.answered:
			return f.takeAnswer(ctx)
		}
	}
}

// takeAnswer deals with the answer for the first batch. If that was sent before, the log must not have it twice.
func (f *flight) takeAnswer(ctx context.Context) error {
	seq, result := &f.w.sequence, f.batches[0].result
	switch {
	case result.Err != nil:
		return f.drain()
	case seq.isUnconfirmed() && result.Offset >= 0:
		f.window.sent = 0 // it was in flight alone
		seq.trace.answered = true
		seq.trace.answer = result.Offset
		_, err := f.prepare(ctx, f.window.leader)
		return err
	}
	f.acknowledge()
	return nil
}

// prepare does what must precede the sending of the first batch. It reports whether the log turns out to have that batch.
func (f *flight) prepare(ctx context.Context, r cluster.Replica) (stored bool, _ error) {
	p, seq := f.w.p, &f.w.sequence
	if !seq.registered {
		if err := seq.register(ctx, p, r); err != nil {
			return false, err
		}
	}
	if !seq.isUnconfirmed() {
		return false, seq.markStart(ctx, p, r, f.batches[0])
	}
	offset, err := seq.locate(ctx, p, r)
	switch {
	case err != nil:
		return false, err
	case offset != unknownOffset:
		f.confirm(r, offset)
		return true, nil
	case seq.trace.refused:
		seq.restart()
		return f.prepare(ctx, r)
	}
	seq.trace.repeated = true
	return false, nil
}

func (f *flight) openWindow(r cluster.Replica) {
	if f.window.stop != nil {
		f.window.stop()
	}
	f.window.leader = r
	f.window.ctx, f.window.stop = context.WithCancel(f.ctx)
}

// hasRoom reports whether another batch may be sent now. If the leader refuses one in flight, it refuses this one, too,
// unless it forgets the producer at that very moment. Then the answers or the log show the gap, and the write fails.
func (f *flight) hasRoom() bool {
	seq, sent := &f.w.sequence, f.window.sent
	if sent == 0 {
		return true
	}
	return sent < cluster.MostInFlight && seq.registered && !seq.isUnconfirmed() && seq.WasJustKnown(f.window.leader)
}

// fillWindow sends as many batches as it may, also those of a request that follows.
func (f *flight) fillWindow() {
	for f.hasRoom() && (f.window.sent < len(f.batches) || f.takeFollower()) {
		f.sendNext()
	}
}

func (f *flight) sendNext() {
	numbers := f.w.sequence.Idempotence
	var after cluster.Sending
	for _, earlier := range f.batches[:f.window.sent] {
		numbers.Advance(earlier.Count)
		after = earlier.sending
	}
	b := f.batches[f.window.sent]
	f.window.sent++
	batch.SetProducer(b.bytes, numbers.Next)
	b.expiresFrom = cluster.ExpiresFrom(&b.Header)
	b.sending = f.w.p.s.client.Send(f.window.ctx, f.window.leader, b.bytes, after)
	b.answered = make(chan struct{})
	go func() {
		b.result = b.sending.Wait()
		close(b.answered)
	}()
}

// acknowledge takes the first batch out of the window, after the leader has stored it.
func (f *flight) acknowledge() {
	first := f.batches[0]
	f.window.sent--
	f.w.sequence.Acknowledged(f.window.leader)
	f.confirm(f.window.leader, first.result.Offset)
}

// drain waits for all answers, and returns what follows from the first error.
func (f *flight) drain() error {
	for _, b := range f.batches[:f.window.sent] {
		<-b.answered
	}
	for f.window.sent > 0 && f.batches[0].result.Err == nil {
		f.acknowledge()
	}
	failed := f.batches[:f.window.sent]
	f.window.sent = 0
	if len(failed) == 0 {
		return nil
	}
	var gap error
	err := failed[0].result.Err
	for i, b := range failed {
		if b.result.Err == nil && cluster.NotAppended(err) {
			gap = fmt.Errorf("%w: %s", errGap, err.Error())
		}
		if b.result.Err == nil || !cluster.NotAppended(b.result.Err) {
			f.w.sequence.doubt(f.window.leader, failed[:i+1])
		}
	}
	if errors.Is(err, context.Canceled) {
		err = silence{f.window.leader.Broker}
	}
	err = f.w.sequence.fail(err)
	return cmp.Or(gap, err)
}
