package transactions

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
)

// lastEpoch is the highest epoch that a producer gets. The one after it is left for fencing that producer.
const lastEpoch = math.MaxInt16 - 1

// Init gives a transactional ID to a producer, and aborts its open transaction. A producer that has just started has ID −1,
// and fences the earlier one. A producer that recovers from an error names itself, and may be fenced.
func (c *Coordinator) Init(p Producer, timeout int32) (Producer, error) {
	if id := p.TransactionalID; id == "" || len(id) > coordinator.MaxGroupLength || !utf8.ValidString(id) {
		return p, ErrInvalidID
	}
	if most := c.config.Number(config.TransactionMaxTimeout); timeout < 1 || int64(timeout) > most {
		return p, fmt.Errorf("%w: %d is not between 1 and %s, which is %d", ErrInvalidTimeout, timeout, config.TransactionMaxTimeout, most)
	}
	t, err := c.lock(p.TransactionalID, true)
	if err != nil {
		return p, err
	}
	defer t.unlock()
	if err := t.init(p, timeout); err != nil {
		return p, err
	}
	return t.producer(), t.syncState()
}

func (t *transaction) init(p Producer, timeout int32) (err error) {
	known := t.state.ProducerID >= 0
	again := p.ID >= 0 && (p == t.previous || t.hasEndedEpochOf(p))
	if known && p.ID >= 0 && p != t.producer() && !again {
		return ErrFenced
	}
	if again && t.state.Status == coordinator.Empty {
		return nil // it has missed the answer
	}
	if t.state.Status == coordinator.Ongoing {
		if err := t.fence(); err != nil {
			return err
		}
		t.previous = p
	}
	if err := t.complete(); err != nil {
		return err
	}
	next := coordinator.TransactionState{ProducerID: t.state.ProducerID, Epoch: t.state.Epoch + 1, Timeout: timeout, Started: -1}
	if !known || t.state.Epoch >= lastEpoch {
		if next.ProducerID, err = t.c.NewProducerID(); err != nil {
			return err
		}
		next.Epoch = 0
	}
	if err = t.write(next); err == nil {
		t.previous = p
	}
	return err
}

// Add adds partitions to a producer's transaction, and begins it if necessary.
func (c *Coordinator) Add(p Producer, partitions []naming.TopicPartition) error {
	t, err := c.lock(p.TransactionalID, false)
	if err != nil {
		return err
	}
	defer t.unlock()
	if err := t.check(p); err != nil || len(partitions) == 0 {
		return err
	}
	if t.durable && t.hasAll(partitions) { // in protocol 2, each Produce asks
		return nil
	}
	if err := t.complete(); err != nil {
		return err
	}
	next, all := t.state, maps.Clone(t.partitions)
	if next.Status != coordinator.Ongoing {
		next.Status, next.Started = coordinator.Ongoing, time.Now().UnixMilli()
	}
	for _, tp := range partitions {
		all[tp] = true
	}
	if len(all) > len(t.partitions) {
		if err := c.checkRoom(partitionBytes * (len(all) - len(t.partitions))); err != nil {
			return err
		}
		next.Topics = byTopic(all)
		if err := t.write(next); err != nil {
			return err
		}
	}
	t.previous = Producer{}
	err = t.syncState()
	t.durable = err == nil
	return err
}

func (t *transaction) hasAll(partitions []naming.TopicPartition) bool {
	return !slices.ContainsFunc(partitions, func(tp naming.TopicPartition) bool { return !t.partitions[tp] })
}

// Within calls write if a partition is in a producer's open transaction. That doesn't end meanwhile. A batch after its
// marker would begin a transaction that nobody ends, and readers of committed records would wait there forever.
func (c *Coordinator) Within(p Producer, tp naming.TopicPartition, write func() error) error {
	t, err := c.find(p.TransactionalID, false)
	if err != nil {
		return err
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if err := t.check(p); err != nil {
		return err
	}
	if t.state.Status != coordinator.Ongoing || !t.partitions[tp] {
		return fmt.Errorf("%s: %w", tp, ErrNotAdded)
	}
	return write()
}
