package transactions

import (
	"context"
	"fmt"
	"log/slog"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/txnstate"
)

// recover reads the states, and continues each transaction where the last process has left it.
func (c *Coordinator) recover() {
	c.ids.read(c.store.LogDirs(), c.log)
	logs := c.store.Partitions()
	for _, p := range logs {
		if p.TopicPartition().Topic == naming.TransactionsTopic {
			c.load(p.Log)
		}
	}
	all, byProducer := c.all(), map[int64]*transaction{}
	for _, t := range all {
		if byProducer[t.state.ProducerID] = t; t.state.Status == coordinator.Ongoing && !c.ids.sameBoot {
			c.interrupted = append(c.interrupted, t)
		}
		c.ids.passOver(t.state.ProducerID)
		if t.state.NextProducerID != nil {
			c.ids.passOver(*t.state.NextProducerID)
		}
	}
	for _, p := range logs {
		if p.Offline() == nil {
			c.matchOpen(p.Log, byProducer)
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
}

// load reads a partition of __transaction_state.
func (c *Coordinator) load(log *partition.Log) {
	states, err := txnstate.ReadStates(log, func(err error) {
		c.log.Error("the state of a transaction is damaged, so it may be committed in some partitions only", slog.Any("cause", err))
	})
	if err != nil {
		c.unreadable[log.TopicPartition().Partition] = fmt.Errorf("read %s: %w", log.Name(), err)
		c.ids.distrusted = !c.ids.sameBoot // the next start must still abort what is open there
		c.log.Error("some transactional IDs can't be used until the next start", slog.String("partition", log.Name()), slog.Any("cause", err))
		return
	}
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
}

// checkReadable returns an error if the state of a transactional ID couldn't be read.
func (c *Coordinator) checkReadable(id string) error {
	if len(c.unreadable) == 0 {
		return nil
	}
	topic, err := c.store.Topic(naming.TransactionsTopic)
	if err != nil {
		return nil //nolint:nilerr // somebody has deleted the topic, and so all states
	}
	return c.unreadable[coordinator.PartitionFor(id, int32(len(topic.Partitions)))]
}

// matchOpen looks at the open transactions of a log. Those that are decided lack their marker there. One that its state
// doesn't list is from damage, or from a copy of a store that was in use.
func (c *Coordinator) matchOpen(log *partition.Log, byProducer map[int64]*transaction) {
	for producer, first := range log.Txns.Open() {
		open := unknownTransaction{log, producer, first}
		switch t := byProducer[producer]; {
		case t == nil && len(c.unreadable) == 0:
			c.log.Warn("no coordinator knows an open transaction: read_committed stops there, until klogfs aborts it after "+config.TransactionMaxTimeout, open.attrs()...)
			c.unknown = append(c.unknown, open)
		case t == nil:
		case !t.partitions[log.TopicPartition()]:
			c.abortUnknown(open)
		case t.isDecided():
			t.unmarked = append(t.unmarked, log.TopicPartition())
		}
	}
}

// An unknownTransaction is open in a log, but not in __transaction_state.
type unknownTransaction struct {
	log             *partition.Log
	producer, first int64
}

func (u unknownTransaction) attrs() []any {
	return []any{slog.String("partition", u.log.Name()), slog.Int64("producer", u.producer), slog.Int64("offset", u.first)}
}

// endUnknown aborts the unknown transactions once no timeout can be longer. Until then, a program may end them through write.batch.
func (c *Coordinator) endUnknown(ctx context.Context) {
	if len(c.unknown) == 0 || timelimit.Sleep(ctx, c.config.Duration(config.TransactionMaxTimeout)) != nil {
		return
	}
	for _, u := range c.unknown {
		if first, open := u.log.Txns.Open()[u.producer]; open && first == u.first && !u.log.Deleted() {
			c.abortUnknown(u)
		}
	}
}

func (c *Coordinator) abortUnknown(u unknownTransaction) {
	if err := u.log.EndTransaction(u.producer, 0, batch.ControlAbort); err != nil {
		c.log.Error("a transaction that no coordinator knows can't be aborted until the next start", append(u.attrs(), slog.Any("cause", err))...)
		return
	}
	c.log.Warn("transaction aborted: no coordinator knows it", u.attrs()...)
}

// watchDisks makes the next start abort the open transactions if a partition goes offline. After a failed sync, the kernel
// may have dropped their records. Until that start, the partition keeps them from being committed.
func (c *Coordinator) watchDisks(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-c.store.WentOffline():
	}
	select {
	case <-c.store.WentOffline(): // also if both have happened
		if err := c.ids.distrustBoot(c.store.LogDirs()); err != nil {
			c.log.Error("open transactions may have lost records: restart the machine before klogfs, so that they are aborted", slog.Any("cause", err))
		}
	default:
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
		if err := t.abort("the machine has restarted, a disk has failed or the store has moved, so it may have lost records"); err != nil {
			return err
		}
	}
	return t.syncState()
}
