package transactions

import (
	"fmt"
	"time"

	"klogfs/internal/kafka/coordinator"
)

// End commits or aborts a producer's transaction. When it returns, readers see the result, and a commit is durable.
func (c *Coordinator) End(p Producer, commit bool) error {
	t, err := c.lock(p.TransactionalID, false)
	if err != nil {
		return err
	}
	defer t.unlock()
	if err := t.check(p); err != nil {
		return err
	}
	switch {
	case t.state.Status == coordinator.Ongoing:
		if err := t.decide(decision(commit), t.state.Epoch); err != nil {
			return err
		}
	case t.hasEndedWith(commit): // it has missed the answer
	default:
		return t.wrongState()
	}
	return t.writeMarkers() // the timer does the rest, while the producer has other work
}

// EndEpoch is like End, in protocol 2. It returns the producer with the epoch for its next transaction, and with a new
// ID if its epochs have run out. A producer may abort without an open transaction, since it can't know whether a batch
// without an answer has begun one.
func (c *Coordinator) EndEpoch(p Producer, commit bool) (Producer, error) {
	t, err := c.lock(p.TransactionalID, false)
	if err != nil {
		return p, err
	}
	defer t.unlock()
	if err := t.endEpoch(p, commit); err != nil {
		return p, err
	}
	// If the new epoch were lost, another producer could get it, too. writeMarkers syncs only the state of a commit.
	if !commit {
		if err := t.syncState(); err != nil {
			return p, err
		}
	}
	finish := t.writeMarkers
	if t.state.NextProducerID != nil {
		finish = t.complete
	}
	if err := finish(); err != nil {
		return p, err
	}
	return t.producer(), nil
}

// endEpoch decides the transaction of a producer's epoch, unless that has ended already.
func (t *transaction) endEpoch(p Producer, commit bool) error {
	if t.hasEndedEpochOf(p) { // it has missed the answer, or was too slow
		switch {
		case t.hasEndedWith(commit):
			return nil
		case p == t.previous:
			return ErrFenced
		}
		return t.wrongState()
	}
	if err := t.check(p); err != nil {
		return err
	}
	if err := t.complete(); err != nil {
		return err
	}
	if commit && t.state.Status != coordinator.Ongoing {
		return t.wrongState()
	}
	if err := t.decideWithEpoch(decision(commit)); err != nil {
		return err
	}
	t.previous = Producer{}
	return nil
}

// decideWithEpoch is like decide, but also ends the epoch. The state tells that the next one is for the same producer.
func (t *transaction) decideWithEpoch(status int8) error {
	next := t.state.Decided(status, min(t.state.Epoch, lastEpoch)+1)
	next.Protocol = coordinator.EpochPerTransaction
	next.PreviousProducerID = new(t.state.ProducerID)
	if t.state.Status != coordinator.Ongoing {
		next.Topics = nil
		next.Started = time.Now().UnixMilli()
	}
	if next.Epoch > lastEpoch {
		id, err := t.c.NewProducerID()
		if err != nil {
			return err
		}
		next.NextProducerID = &id
	}
	return t.writeDecision(next)
}

// hasEndedEpochOf reports whether the last transaction has ended a producer's epoch, and no other has begun since.
func (t *transaction) hasEndedEpochOf(p Producer) bool {
	s := &t.state
	if s.Protocol < coordinator.EpochPerTransaction || s.Status == coordinator.Empty || s.Status == coordinator.Ongoing {
		return false
	}
	if p.ID == s.ProducerID {
		return p.Epoch >= 0 && p.Epoch == s.Epoch-1
	}
	return s.PreviousProducerID != nil && p.ID == *s.PreviousProducerID && p.Epoch == lastEpoch && s.Epoch == 0
}

// hasEndedWith reports whether the last transaction is decided or complete, with a result.
func (t *transaction) hasEndedWith(commit bool) bool {
	if commit {
		return t.state.Status == coordinator.PrepareCommit || t.state.Status == coordinator.CompleteCommit
	}
	return t.state.Status == coordinator.PrepareAbort || t.state.Status == coordinator.CompleteAbort
}

func (t *transaction) wrongState() error {
	return fmt.Errorf("%w: the transaction is %s", ErrInvalidState, t.state.StatusName())
}

func decision(commit bool) int8 {
	if commit {
		return coordinator.PrepareCommit
	}
	return coordinator.PrepareAbort
}
