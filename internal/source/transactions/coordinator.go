// Package transactions gives IDs to the producers of an own store, and coordinates their transactions as a broker does
// before KIP-890 (kafka.coordinator.transaction.TransactionCoordinator). Each step is a record in __transaction_state.
//
//	            Add               End
//	Empty ───────────► Ongoing ───────► PrepareCommit ───► CompleteCommit ──┐
//	                    ▲   └─────────► PrepareAbort ────► CompleteAbort ───┤
//	                    │   End, Init or a timeout     markers              │
//	                    └───────────────────────────────────────────────────┘ Add
//
// A broker relies on its replicas. Here, the order of syncs keeps a transaction whole through a power failure:
//
//  1. A partition is durably in the transaction before it gets a record, so a start finds all that need a marker.
//  2. The records are durable before PrepareCommit is written, and that is durable before the first marker.
//  3. The markers are durable before the state moves on.
//  4. An open transaction may have lost records if the machine has restarted. A start then aborts it.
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
)

// Coordinator is safe for concurrent use. Call Await before any method except Open and Close.
type Coordinator struct {
	store  *logstore.Store
	config config.Server
	log    *slog.Logger
	ids    producerIDs

	// loaded is closed once the states have been read, or failed is set.
	loaded chan struct{}
	failed error
	// interrupted has the transactions that a restart of the machine has interrupted. resumed is set once they are aborted.
	interrupted []*transaction
	resumed     atomic.Bool
	resuming    sync.Mutex
	open        atomic.Int64

	mu     sync.Mutex // locked after that of a transaction, if both are held
	byID   map[string]*transaction
	bytes  int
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
func Start(store *logstore.Store, log *slog.Logger) *Coordinator {
	ctx, stop := context.WithCancel(context.Background())
	c := &Coordinator{store: store, config: store.TopicDefaults(), log: log, loaded: make(chan struct{}), byID: map[string]*transaction{}, stop: stop}
	c.tasks.Go(func() {
		defer close(c.loaded)
		if c.failed = store.AwaitGroups(ctx); c.failed != nil {
			return
		}
		if c.failed = c.recover(); c.failed != nil {
			log.Error("transactions can't be used until the next start", slog.Any("cause", c.failed))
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
	c.stop()
	c.tasks.Wait()
	for _, t := range c.all() {
		if t.timer.Stop(); c.failed == nil { // otherwise it isn't known which markers are missing
			t.logError(t.complete())
		}
	}
}

// NewProducerID returns an ID that no other producer of the store has had.
func (c *Coordinator) NewProducerID() (int64, error) { return c.ids.take(c.store) }

// mostBytes limits the memory of all transactional IDs. Each takes about idBytes beside its name.
const mostBytes, idBytes = 64 << 20, 512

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
	c.mu.Lock()
	defer c.mu.Unlock()
	switch t := c.byID[id]; {
	case t != nil:
		return t, nil
	case !create:
		return nil, ErrUnknownProducer
	case c.bytes+idBytes+len(id) > mostBytes:
		return nil, fmt.Errorf("%w: reuse them, or lower %s", ErrTooManyIDs, config.TransactionalIDExpiration)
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

// States returns the state of each transactional ID.
func (c *Coordinator) States() map[string]coordinator.TransactionState {
	states := map[string]coordinator.TransactionState{}
	for _, t := range c.all() {
		if t.mu.RLock(); !t.forgotten && t.state.ProducerID >= 0 {
			states[t.id] = t.state
		}
		t.mu.RUnlock()
	}
	return states
}
