// Package transactions gives IDs to the producers of an own store, and coordinates their transactions as a broker does
// (kafka.coordinator.transaction.TransactionCoordinator). Each step is a record in __transaction_state.
//
//	            Add               End
//	Empty ───────────► Ongoing ───────► PrepareCommit ───► CompleteCommit ──┐
//	                    ▲   └─────────► PrepareAbort ────► CompleteAbort ───┤
//	                    │   End, Init or a timeout     markers              │
//	                    └───────────────────────────────────────────────────┘ Add
//
// In protocol 2 (KIP-890), producers call EndEpoch instead of End. Each transaction then has its own epoch, so a late
// request can't get into the next one.
//
// A broker relies on its replicas. Here, the order of syncs keeps a transaction whole through a power failure:
//
//  1. A partition is durably in the transaction before it gets a record, so a start finds all that need a marker.
//  2. The records are durable before PrepareCommit is written, and that is durable before the first marker.
//  3. The markers are durable before the state moves on.
//  4. An open transaction may have lost records if the machine has restarted, or if a sync has failed. A start then aborts it.
package transactions

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
)

// Coordinator is safe for concurrent use. Call Await before any method except Open and Close.
type Coordinator struct {
	store  *logstore.Store
	config config.Server
	log    *slog.Logger
	ids    producerIDs

	// loaded is closed once the states have been read, or the store was closed before that, which sets failed.
	loaded chan struct{}
	failed error
	// interrupted has the transactions that a restart of the machine has interrupted. resumed is set once they are aborted.
	interrupted []*transaction
	resumed     atomic.Bool
	resuming    sync.Mutex
	// unknown has the transactions that were open at the start, and that no state has.
	unknown []unknownTransaction
	// unreadable has the errors of the partitions of __transaction_state that couldn't be read. Their IDs can't be used.
	unreadable map[int32]error
	// open counts the transactions that aren't complete, and bytes is about how much memory all IDs take.
	open, bytes atomic.Int64

	mu     sync.Mutex // locked after that of a transaction, if both are held
	byID   map[string]*transaction
	closed bool
	// tasks has the start, and the timers that have fired.
	tasks sync.WaitGroup
	stop  context.CancelFunc
}

// A Producer is a transactional producer, as it names itself.
type Producer struct {
	TransactionalID string
	ID              int64
	Epoch           int16
}

// Start returns the coordinator of a writable store. Once the logs are open, it finishes what the last process has left.
func Start(d disk.FS, store *logstore.Store, log *slog.Logger) *Coordinator {
	ctx, stop := context.WithCancel(context.Background())
	c := &Coordinator{store: store, config: store.TopicDefaults(), log: log, loaded: make(chan struct{}), byID: map[string]*transaction{}, stop: stop}
	c.ids.disk = d
	c.unreadable = map[int32]error{}
	c.tasks.Go(func() {
		if c.failed = store.AwaitGroups(ctx); c.failed == nil {
			c.recover()
			c.tasks.Go(func() { c.endUnknown(ctx) })
		}
		if close(c.loaded); c.failed == nil {
			c.watchDisks(ctx)
		}
	})
	return c
}

// Await waits until the coordinator has started. It returns only the error of the context.
func (c *Coordinator) Await(ctx context.Context) error {
	select {
	case <-c.loaded:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends the work in the background. Open transactions stay open. No other call may be running.
func (c *Coordinator) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	for _, t := range c.whenLoaded() {
		if t.mu.Lock(); t.state.Status == coordinator.Ongoing {
			_ = t.syncPartitions() // watchDisks must see a failure, and the store reports it
		}
		t.mu.Unlock()
	}
	c.stop()
	c.tasks.Wait()
	for _, t := range c.all() {
		t.timer.Stop()
		t.logError(t.complete())
	}
}

// NewProducerID returns an ID that no other producer of the store has had.
func (c *Coordinator) NewProducerID() (int64, error) { return c.ids.take(c.store) }

// mostBytes limits the memory of all transactional IDs. Each takes about idBytes beside its name, and partitionBytes for
// each partition of its transaction.
const mostBytes, idBytes, partitionBytes = 64 << 20, 512, 100

// checkRoom returns an error if some more bytes would exceed that limit.
func (c *Coordinator) checkRoom(bytes int) error {
	if c.bytes.Load()+int64(bytes) > mostBytes {
		return fmt.Errorf("%w: end transactions, reuse the IDs, or lower %s", ErrTooMany, config.TransactionalIDExpiration)
	}
	return nil
}

// lock returns a locked transaction. If create is set, it may be new. A new one that gets no producer ID is forgotten again.
func (c *Coordinator) lock(id string, create bool) (*transaction, error) {
	for {
		t, err := c.find(id, create)
		if err != nil {
			return nil, err
		}
		if t.mu.Lock(); !t.forgotten {
			return t, nil
		}
		t.mu.Unlock()
	}
}

func (c *Coordinator) find(id string, create bool) (*transaction, error) {
	if err := c.resume(); err != nil {
		return nil, err
	}
	if err := c.checkReadable(id); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.byID[id]; t != nil {
		return t, nil
	}
	if !create {
		return nil, ErrUnknownProducer
	}
	if err := c.checkRoom(idBytes + len(id)); err != nil {
		return nil, err
	}
	return c.add(id), nil
}

func (c *Coordinator) all() []*transaction {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.byID))
}

// Open returns the number of transactions that have begun, and aren't complete. It waits for nothing.
func (c *Coordinator) Open() int64 { return c.open.Load() }

// whenLoaded is like all, but returns none while the states are being read.
func (c *Coordinator) whenLoaded() []*transaction {
	select {
	case <-c.loaded:
		return c.all()
	default:
		return nil
	}
}

// IDs returns the transactional IDs, sorted.
func (c *Coordinator) IDs() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.byID))
}

// State returns the state of a transactional ID, and whether it has one. It doesn't wait for a step that is under way.
func (c *Coordinator) State(id string) (coordinator.TransactionState, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.byID[id]; t != nil {
		if s := t.shown.Load(); s != nil && s.ProducerID >= 0 {
			return *s, true
		}
	}
	return coordinator.TransactionState{}, false
}
