package keys

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
)

// A Follower reads a log on a disk into an Index, and then follows it.
//
// It doesn't stop at an open transaction. Otherwise a program that has written a key would read an older value.
type Follower struct {
	*Index
	log          *partition.Log
	skipsCorrupt bool
	ready        chan struct{} // closed when the whole log has been read once
	// next is the offset up to which the log has been read.
	next atomic.Int64
	// damage is the last one that was passed, or nil.
	damage atomic.Pointer[damage]

	// The mu of the index guards these, and is held during a whole read.
	timesShortened int64 // how often the log had lost records at its end when it was read
	// open has the first offset that was skipped of each open transaction, by its producer.
	open map[int64]int64
	// tombstones is how many the index had when the whole log was read last.
	tombstones int
}

// damage is a batch that can't be read. It comes after the offsets below from.
type damage struct {
	from int64
	err  error
}

// NewFollower returns the follower of a log. Call Follow to keep it up to date.
func NewFollower(log *partition.Log, budget *Budget, skipsCorrupt bool) *Follower {
	f := &Follower{log: log, skipsCorrupt: skipsCorrupt, ready: make(chan struct{}), open: map[int64]int64{}}
	f.Index = NewIndex(f, budget)
	return f
}

// Follow reads new records every second, so that a lookup has little to do. It returns when the
// partition is deleted or the store is closed.
func (f *Follower) Follow() {
	defer f.Close()
	if f.log.AwaitReady(context.Background()) != nil {
		return
	}
	const interval = time.Second
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	f.build()
	for !f.log.Deleted() {
		select {
		case <-f.log.Shared.Done:
			return
		case <-ticker.C:
			f.update()
		}
	}
}

// build reads the whole log. It waits while too many other logs are being read.
func (f *Follower) build() {
	building := f.table.budget.building
	select {
	case building <- struct{}{}:
		defer func() { <-building }()
	case <-f.log.Shared.Done:
		return
	}
	f.update()
	close(f.ready)
}

// update reads new records and logs errors. Lookups return them, too.
func (f *Follower) update() {
	err := f.CatchUp()
	if err != nil && !f.log.Deleted() && !errors.Is(err, layout.ErrClosed) {
		f.log.Env.Log.Warn("can't update the index of keys", slog.Any("cause", err))
	}
}

// CatchUp reads the new records, also those that another process has appended.
func (f *Follower) CatchUp() error {
	if err := f.log.Refresh(); err != nil {
		return err
	}
	_, err := f.IndexedEnd()
	return err
}

// LogStartOffset implements Log.
func (f *Follower) LogStartOffset() int64 { return f.log.LogStartOffset() }

// IndexedEnd implements Log. It reads the new records.
func (f *Follower) IndexedEnd() (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	shortened := f.log.TimesShortened() // first, because a broker may truncate its log meanwhile
	if err := f.log.CheckOpen(); err != nil {
		return 0, err
	}
	end := f.log.EndOffset()
	if end < f.next.Load() || shortened != f.timesShortened || f.table.err() != nil || f.isBloated() {
		f.reset()
		f.timesShortened = shortened
	}
	if err := f.rewindToCommitted(); err != nil {
		return 0, err
	}
	isFirst := f.next.Load() == 0
	err := f.readUpTo(end)
	if isFirst {
		f.tombstones = f.table.used - f.table.values
	}
	return f.next.Load(), err
}

// isBloated reports whether the index mostly has tombstones that the cleaner may have removed. The caller must hold mu.
func (f *Follower) isBloated() bool {
	const least = 1 << 14
	return f.table.used-f.table.values > max(f.table.values, 2*f.tombstones, least)
}

// readUpTo adds the records up to an offset. The caller must hold mu.
func (f *Follower) readUpTo(end int64) error {
	start := f.log.LogStartOffset()
	c := partition.Cursor{Log: f.log, Offset: max(f.next.Load(), start), End: end, Undecided: f.noteOpen}
	defer c.Close()
	if !f.skipsCorrupt {
		c.Damaged = func(err error) { f.damage.Store(&damage{c.Offset, err}) }
	}
	var failed error
	add := func(r *batch.Record) {
		if failed == nil {
			failed = f.add(r, start)
		}
	}
	for c.Next(add) {
		if failed != nil {
			f.reset()
			return fmt.Errorf("index the keys of %s: %w", f.log.Name(), failed)
		}
		if f.log.Shared.Closed.Load() {
			return layout.ErrClosed
		}
		f.next.Store(c.Offset)
		f.values.Store(int64(f.table.values))
	}
	if c.Err == nil {
		f.next.Store(max(c.Offset, end))
	}
	return c.Err
}

func (f *Follower) noteOpen(h *batch.Header) {
	if _, isKnown := f.open[h.ProducerID]; !isKnown {
		f.open[h.ProducerID] = h.BaseOffset
	}
}

// rewindToCommitted lets the next read begin with the skipped transactions that are committed now. The caller must hold mu.
func (f *Follower) rewindToCommitted() error {
	if len(f.open) == 0 {
		return nil
	}
	if _, err := f.log.LastStableOffset(); err != nil { // reads the new markers of a broker's log
		return err
	}
	for producer, first := range f.open {
		outcome, err := f.log.Txns.OutcomeAt(producer, first)
		if err != nil && !batch.IsCorruption(err) {
			return err
		}
		if outcome == txn.Committed {
			f.next.Store(min(f.next.Load(), first))
		}
		if outcome != txn.Undecided {
			delete(f.open, producer)
		}
	}
	return nil
}

// reset empties the index, so that the log is read again from its start. The caller must hold mu.
func (f *Follower) reset() {
	f.clear()
	clear(f.open)
	f.next.Store(0)
	f.damage.Store(nil)
}

// damageAfter returns an error if a damaged batch after an offset may have a newer record of any key.
func (f *Follower) damageAfter(offset int64) error {
	d := f.damage.Load()
	if d == nil || d.from <= offset || d.from < f.log.LogStartOffset() {
		return nil
	}
	return fmt.Errorf("%w: it may have a newer value of any key; mount with --on-corrupt skip, "+
		"or remove the damage from a store with klogfs recover --discard-corrupt", d.err)
}

// locate returns the record of a key at an offset.
func (f *Follower) locate(key []byte, offset int64) (record.Location, error) {
	return partition.Retry(f.log, func() (record.Location, error) {
		l, err := f.log.LocateDecided(offset)
		if err != nil {
			return l, err
		}
		found, err := l.AppendKey(nil)
		if err == nil && !bytes.Equal(found, key) {
			err = NoKey(key, f.log.Name())
		}
		return l, err
	})
}

// NewCursor implements Log.
func (f *Follower) NewCursor(from, to int64) Cursor {
	return &storedCursor{partition.Cursor{Log: f.log, Offset: from, End: to}, f}
}

type storedCursor struct {
	partition.Cursor
	of *Follower
}

// Next implements Cursor. It ends with an error if damage may hide keys.
func (c *storedCursor) Next(_ context.Context, visit func(*batch.Record)) (bool, error) {
	if c.Cursor.Next(visit) {
		return true, nil
	}
	return false, cmp.Or(c.Err, c.of.damageAfter(-1))
}
