package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
)

// Index has the offset of the newest record of each key of a partition, except for keys that a
// tombstone has deleted. Compaction doesn't change offsets, so the index stays valid. Like the
// cleaner, it identifies a key by a hash, which has 64 bits here. If two keys ever had the same
// hash, the older one would not be found.
//
// The index doesn't stop at an open transaction. Otherwise a program that has written a key would read an older value.
type Index struct {
	log   *partition.Log
	seed  maphash.Seed
	ready chan struct{} // closed when the whole log has been read once
	// building is that of the budget.
	building chan struct{}
	// The log has been read up to the offset next, and has count keys.
	next, count atomic.Int64

	mu             locks.Mutex[locks.KeyIndexMu]
	table          table
	timesShortened int64 // how often the log had lost records at its end when it was read
	// open has the first offset that was skipped of each open transaction, by its producer.
	open map[int64]int64
}

// New returns the index of a log. Call Follow to keep it up to date.
func New(log *partition.Log, budget *Budget) *Index {
	return &Index{
		log:      log,
		seed:     maphash.MakeSeed(),
		ready:    make(chan struct{}),
		building: budget.building,
		table:    table{budget: budget},
		open:     map[int64]int64{},
	}
}

// Follow reads new records every second, so that Find has little to do. It returns when the
// partition is deleted or the store is closed.
func (x *Index) Follow() {
	defer x.close()
	if x.log.AwaitReady(context.Background()) != nil {
		return
	}
	const interval = time.Second
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	x.build()
	for !x.log.Deleted() {
		select {
		case <-x.log.Shared.Done:
			return
		case <-ticker.C:
			x.update()
		}
	}
}

// build reads the whole log. It waits while too many other logs are being read.
func (x *Index) build() {
	select {
	case x.building <- struct{}{}:
		defer func() { <-x.building }()
	case <-x.log.Shared.Done:
		return
	}
	x.update()
	close(x.ready)
}

// update reads new records and logs errors. Find returns them, too.
func (x *Index) update() {
	err := x.log.Refresh()
	if err == nil {
		_, err = x.read()
	}
	if err != nil && !x.log.Deleted() && !errors.Is(err, layout.ErrClosed) {
		x.log.Env.Log.Warn("can't update the index of keys", slog.Any("cause", err))
	}
}

// read reads new records, and returns the offset up to which the log has been read.
func (x *Index) read() (int64, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	err := x.readLocked()
	return x.next.Load(), err
}

func (x *Index) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.table.close()
}

// readLocked is like read, but the caller must hold mu.
func (x *Index) readLocked() error {
	shortened := x.log.TimesShortened() // first, because a broker may truncate its log meanwhile
	if err := x.log.CheckOpen(); err != nil {
		return err
	}
	end := x.log.EndOffset()
	if end < x.next.Load() || shortened != x.timesShortened || x.table.failed() {
		x.reset()
		x.timesShortened = shortened
	}
	if err := x.rewindToCommitted(); err != nil {
		return err
	}
	c := partition.Cursor{Log: x.log, Offset: max(x.next.Load(), x.log.LogStartOffset()), End: end, Undecided: x.noteOpen}
	defer c.Close()
	var failed error
	for c.Next(func(r *batch.Record) { failed = errors.Join(failed, x.add(r)) }) {
		if failed != nil {
			x.reset()
			return fmt.Errorf("index the keys of %s: %w", x.log.Name(), failed)
		}
		if x.log.Shared.Closed.Load() {
			return layout.ErrClosed
		}
		x.next.Store(c.Offset)
		x.count.Store(int64(x.table.used))
	}
	if c.Err == nil {
		x.next.Store(max(c.Offset, end))
	}
	return c.Err
}

func (x *Index) noteOpen(h *batch.Header) {
	if _, isKnown := x.open[h.ProducerID]; !isKnown {
		x.open[h.ProducerID] = h.BaseOffset
	}
}

// rewindToCommitted lets the next read begin with the skipped transactions that are committed now. It reads the later records
// again, because they are newer. The caller must hold mu.
func (x *Index) rewindToCommitted() error {
	if len(x.open) == 0 {
		return nil
	}
	if _, err := x.log.LastStableOffset(); err != nil { // reads the new markers of a broker's log
		return err
	}
	for producer, first := range x.open {
		outcome, err := x.log.Txns.OutcomeAt(producer, first)
		if err != nil && !batch.IsCorruption(err) {
			return err
		}
		if outcome == txn.Committed {
			x.next.Store(min(x.next.Load(), first))
		}
		if outcome != txn.Undecided {
			delete(x.open, producer)
		}
	}
	return nil
}

// reset empties the index, so that the log is read again from its start. The caller must hold mu.
func (x *Index) reset() {
	x.table.close()
	clear(x.open)
	x.next.Store(0)
	x.count.Store(0)
}

// add adds a record to the index.
func (x *Index) add(r *batch.Record) error {
	switch {
	case r.Key == nil:
		return nil
	case r.Value == nil:
		x.table.remove(x.hash(r.Key))
		return nil
	}
	return x.table.put(x.hash(r.Key), r.Offset, x.log.LogStartOffset())
}

func (x *Index) hash(key []byte) uint64 { return maphash.Bytes(x.seed, key) }

// offsetOf returns the offset of the newest record of a key, or −1 if there is none. It reads no new
// records.
func (x *Index) offsetOf(key []byte) (int64, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	offset, err := x.table.get(x.hash(key))
	if offset < x.log.LogStartOffset() {
		offset = -1 // the record was deleted
	}
	return offset, err
}

// mayHave is much faster than Find for a key that the log lacks. If the new records can't be read, it goes by the older ones, so
// that a damaged partition doesn't fail the keys of the others.
func (x *Index) mayHave(key []byte) bool {
	if x.next.Load() < x.log.EndOffset() {
		_, _ = x.read() // Follow logs the error
	}
	offset, err := x.offsetOf(key)
	return err == nil && offset >= 0
}

// Find returns the newest record of a key. It returns ErrNoRecord if the key has no records, or if
// the newest one is a tombstone.
func (x *Index) Find(key []byte) (record.Location, error) {
	if err := x.log.Refresh(); err != nil {
		return record.Location{}, err
	}
	x.mu.Lock()
	err := x.readLocked()
	offset := int64(-1)
	if err == nil {
		offset, err = x.table.get(x.hash(key))
	}
	x.mu.Unlock()
	if err == nil && offset < 0 {
		err = x.noKey(key)
	}
	if err != nil {
		return record.Location{}, err
	}
	return partition.Retry(x.log, func() (record.Location, error) {
		l, err := x.log.LocateDecided(offset)
		if err != nil {
			return l, err
		}
		found, err := l.AppendKey(nil)
		if err == nil && !bytes.Equal(found, key) {
			err = x.noKey(key)
		}
		return l, err
	})
}

func (x *Index) noKey(key []byte) error {
	return fmt.Errorf("key %.100q of %s: %w", key, x.log.Name(), layout.ErrNoRecord)
}
