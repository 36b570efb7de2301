package transactions

import (
	"fmt"
	"log/slog"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// recover reads the states, and continues each transaction where the last process has left it.
func (c *Coordinator) recover() error {
	c.ids.read(c.store.LogDirs(), c.log)
	logs := c.store.Partitions()
	for _, p := range logs {
		if p.TopicPartition().Topic == layout.TransactionsTopic {
			if err := c.load(p.Files()); err != nil {
				return fmt.Errorf("read %s: %w", p.Name(), err)
			}
		}
	}
	all, byProducer := c.all(), map[int64]*transaction{}
	for _, t := range all {
		if byProducer[t.state.ProducerID] = t; t.state.Status == coordinator.Ongoing && !c.ids.sameBoot {
			c.interrupted = append(c.interrupted, t)
		}
		c.ids.passOver(t.state.ProducerID)
	}
	for _, p := range logs {
		if p.Offline() == nil {
			c.matchOpen(p.Files(), byProducer)
		}
	}
	if len(c.interrupted) > 0 {
		if err := c.resume(); err != nil { // each request tries again
			c.log.Error("transactions can't be used yet", slog.Any("cause", err))
		}
	}
	for _, t := range all {
		t.mu.Lock()
		t.logError(t.complete())
		t.unlock()
	}
	return nil
}

func (c *Coordinator) load(log *partition.Log) error {
	states, err := ReadStates(log, func(err error) {
		c.log.Error("the state of a transaction is damaged, so it may be committed in some partitions only", slog.Any("cause", err))
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, s := range states {
		t := c.byID[id]
		if t == nil {
			t = c.add(id)
		}
		if s.Updated >= t.state.Updated {
			t.home = log.TopicPartition().Partition
			t.setState(s)
		}
	}
	return err
}

// matchOpen looks at the open transactions of a log. Those that are decided lack their marker there. One that its state
// doesn't list is from damage, or from a copy of a store that was in use.
func (c *Coordinator) matchOpen(log *partition.Log, byProducer map[int64]*transaction) {
	for producer, first := range log.Txns.Open() {
		about := []any{slog.String("partition", log.Name()), slog.Int64("producer", producer), slog.Int64("offset", first)}
		switch t := byProducer[producer]; {
		case t == nil: // a program may end it through write.batch
			c.log.Warn("no coordinator knows an open transaction, and read_committed stops there", about...)
		case !t.partitions[log.TopicPartition()]:
			c.log.Warn("aborting a transaction that its coordinator has lost", about...)
			t.logError(log.EndTransaction(producer, t.state.Epoch, batch.ControlAbort))
		case t.isDecided():
			t.unmarked = append(t.unmarked, log.TopicPartition())
		}
	}
}

// resume durably aborts the interrupted transactions, and only then records that transactions are open in this boot.
func (c *Coordinator) resume() error {
	if c.resumed.Load() {
		return nil
	}
	c.resuming.Lock()
	defer c.resuming.Unlock()
	if c.failed != nil || c.resumed.Load() {
		return c.failed
	}
	for _, t := range c.interrupted {
		if err := t.abortInterrupted(); err != nil {
			return err
		}
	}
	if err := c.ids.recordBoot(c.store.LogDirs()); err != nil {
		return err
	}
	c.interrupted = nil
	c.resumed.Store(true)
	return nil
}

func (t *transaction) abortInterrupted() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state.Status == coordinator.Ongoing {
		if err := t.abort("the machine has restarted or the store has moved, so it may have lost records"); err != nil {
			return err
		}
	}
	return t.syncState()
}
