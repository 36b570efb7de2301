package transactions

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/lasting"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A transaction is the state of a transactional ID.
type transaction struct {
	c  *Coordinator
	id string
	// timer fires when the next step without a request is due.
	timer *time.Timer
	// shown is a copy of state.
	shown atomic.Pointer[coordinator.TransactionState]

	// mu is held for reading while records of the transaction are appended.
	mu sync.RWMutex
	// state is that of the newest record. Its producer ID is −1 before the first one.
	state      coordinator.TransactionState
	partitions map[naming.TopicPartition]bool
	// durable is set if the transaction is open, and its state is known to be synced.
	durable bool
	// home is the partition of __transaction_state with its records, or −1.
	home int32
	// unmarked has the partitions that still need the marker of a decided transaction.
	unmarked []naming.TopicPartition
	// previous may still call Init, although the epoch has moved on: no other producer has taken its place.
	previous  Producer
	forgotten bool
	problem   lasting.Tracker
}

// add adds a transactional ID without a producer. The caller must hold the coordinator's mu.
func (c *Coordinator) add(id string) *transaction {
	t := &transaction{c: c, id: id, home: -1, state: coordinator.TransactionState{ProducerID: -1}}
	t.timer = time.AfterFunc(math.MaxInt64, t.fire)
	c.byID[id] = t
	c.bytes.Add(int64(idBytes + len(id)))
	return t
}

// unlock sets the timer for the state, and releases mu.
func (t *transaction) unlock() {
	defer t.mu.Unlock()
	if t.state.ProducerID >= 0 {
		t.timer.Reset(time.Until(t.due()))
		return
	}
	t.timer.Stop()
	t.forgotten = true
	t.c.bytes.Add(-int64(idBytes + len(t.id)))
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	delete(t.c.byID, t.id)
}

func (t *transaction) producer() Producer { return Producer{t.id, t.state.ProducerID, t.state.Epoch} }

func (t *transaction) check(p Producer) error {
	switch {
	case p.ID < 0 || p.ID != t.state.ProducerID:
		return ErrUnknownProducer
	case p.Epoch != t.state.Epoch || p.Epoch > lastEpoch:
		return ErrFenced
	}
	return nil
}

func (t *transaction) isDecided() bool {
	return t.state.Status == coordinator.PrepareCommit || t.state.Status == coordinator.PrepareAbort
}

// due returns the time of the next step without a request.
func (t *transaction) due() time.Time {
	switch {
	case t.state.Status == coordinator.Ongoing:
		return time.UnixMilli(t.state.Started + int64(t.state.Timeout))
	case t.isDecided():
		return time.Time{}
	}
	expiry := time.UnixMilli(t.state.Updated + t.c.config.Number(config.TransactionalIDExpiration))
	if now := time.Now(); !now.Before(expiry) && t.c.keepsIdleIDs() {
		const recheck = 10 * time.Minute
		return now.Add(recheck)
	}
	return expiry
}

// keepsIdleIDs reports whether the store is a copy that has only been read. All IDs of an old backup are idle.
func (c *Coordinator) keepsIdleIDs() bool {
	topic, err := c.store.Topic(naming.TransactionsTopic)
	return err == nil && topic.CleanupWaits
}

// fire aborts a transaction that has timed out, completes one that is decided, or forgets an idle ID.
func (t *transaction) fire() {
	if !t.c.beginTask() {
		return
	}
	defer t.c.tasks.Done()
	t.mu.Lock()
	if t.forgotten {
		t.mu.Unlock()
		return
	}
	var err error
	switch {
	case time.Now().Before(t.due()):
	case t.state.Status == coordinator.Ongoing:
		err = t.abort("it has been open for longer than its transaction.timeout.ms")
	case t.isDecided():
		err = t.complete()
	default:
		err = t.writeTombstone()
	}
	if t.logError(err); err != nil {
		t.timer.Reset(time.Second)
		t.mu.Unlock()
		return
	}
	t.unlock()
}

func (c *Coordinator) beginTask() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.tasks.Add(1)
	}
	return !c.closed
}

func (t *transaction) logError(err error) {
	if err != nil {
		err = fmt.Errorf("%.200q: %w", t.id, err)
	}
	t.problem.Report(t.c.log, slog.LevelError, "a transaction can't be ended", err)
}

// abort aborts an open transaction of a producer that may still be running. That producer must call Init, or abort
// with EndEpoch, before it goes on.
func (t *transaction) abort(reason string) error {
	p := t.producer()
	if err := t.decideWithEpoch(coordinator.PrepareAbort); err != nil {
		return err
	}
	t.previous = p
	t.c.log.Warn("transaction aborted: "+reason, slog.String("transactional-id", t.id))
	return nil
}

// fence decides to abort an open transaction, in an epoch that its producer will never get.
func (t *transaction) fence() error {
	return t.decide(coordinator.PrepareAbort, min(t.state.Epoch, lastEpoch)+1)
}

// decide writes PrepareCommit or PrepareAbort.
func (t *transaction) decide(status int8, epoch int16) error {
	return t.writeDecision(t.state.Decided(status, epoch))
}

func (t *transaction) writeDecision(next coordinator.TransactionState) error {
	if next.Status == coordinator.PrepareCommit {
		if err := t.syncPartitions(); err != nil {
			return err
		}
	}
	if err := t.write(next); err != nil {
		return err
	}
	t.unmarked = slices.Collect(maps.Keys(t.partitions))
	return nil
}

// writeMarkers writes the markers that a decided transaction lacks. A partition that fails doesn't hold up the others.
func (t *transaction) writeMarkers() error {
	kind := batch.ControlAbort
	if t.state.Status == coordinator.PrepareCommit {
		if err := t.syncState(); err != nil {
			return err
		}
		kind = batch.ControlCommit
	}
	var failed error
	t.unmarked = slices.DeleteFunc(t.unmarked, func(tp naming.TopicPartition) bool {
		err := t.c.withLog(tp, func(log *partition.Log) error { return log.EndTransaction(t.state.ProducerID, t.state.Epoch, kind) })
		failed = cmp.Or(failed, err)
		return err == nil
	})
	return failed
}

// complete takes a decided transaction to its end. It leaves any other as it is.
func (t *transaction) complete() error {
	if !t.isDecided() {
		return nil
	}
	if err := t.writeMarkers(); err != nil {
		return err
	}
	if err := t.syncPartitions(); err != nil {
		return err
	}
	return t.write(t.state.Completed())
}

// syncPartitions syncs several at a time, so that they share the commits of the file system's journal.
func (t *transaction) syncPartitions() error {
	var g errgroup.Group
	g.SetLimit(16)
	for tp := range t.partitions {
		g.Go(func() error { return t.c.withLog(tp, (*partition.Log).Sync) })
	}
	return g.Wait()
}

// withLog calls a function with the log of a partition. As in Kafka, a transaction goes on without one that was deleted.
func (c *Coordinator) withLog(tp naming.TopicPartition, use func(*partition.Log) error) error {
	p, err := c.store.FindPartition(tp)
	if err == nil {
		err = use(p.Log)
	}
	if errors.Is(err, logstore.ErrUnknownTopic) || errors.Is(err, layout.ErrDeleted) {
		return nil
	}
	return err
}
