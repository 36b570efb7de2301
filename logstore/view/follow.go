package view

import (
	"context"
	"fmt"

	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// Follower waits for new records of a log and returns them as text. It is safe for concurrent use:
// each byte is returned to one caller.
type Follower struct {
	views *Views
	all   *View

	mu locks.Turn[locks.FollowerMu]
	// r reads the records from the offset start on. pos is the position of the next read.
	r          *Reader
	start, pos int64
	truncation *partition.Truncation // the last one that was applied to start
}

// Follow returns a follower that starts after the last readable record, and never passes an open transaction.
func (v *Views) Follow(f format.Format) (*Follower, error) {
	truncation := v.Log.LastTruncation()
	end, err := v.Log.EndFor(true)
	if err != nil {
		return nil, err
	}
	follower := &Follower{views: v, all: v.View(f), mu: locks.NewTurn[locks.FollowerMu](), truncation: truncation}
	follower.startAt(end)
	return follower, nil
}

// startAt lets the next read begin at an offset.
func (f *Follower) startAt(offset int64) {
	f.r = f.all.with(StableFrom(offset)).Open()
	f.start = offset
	f.pos = 0
}

// Close closes the follower. No Read may be in progress.
func (f *Follower) Close() { f.r.Close() }

// Read waits until there is text, and returns at most size bytes of it. It returns the error of ctx,
// ErrDeleted if the topic was deleted, or ErrClosed if the store was closed. If ctx is already done,
// it returns the text that is there, without waiting.
func (f *Follower) Read(ctx context.Context, size int) (*Bytes, error) {
	reading := ctx
	if ctx.Err() != nil {
		reading = context.WithoutCancel(ctx)
	}
	for {
		changed := f.views.Log.Changed()
		b, err := f.readNow(reading, size)
		if err != nil || len(b.B) > 0 {
			return b, err
		}
		b.Release()
		if err := f.views.Log.Wait(ctx, changed); err != nil {
			return nil, err
		}
	}
}

// readNow reads without waiting for new records.
func (f *Follower) readNow(ctx context.Context, size int) (*Bytes, error) {
	log := f.views.Log
	f.views.opts.Refresh(log.TopicPartition())
	if err := log.Refresh(); err != nil {
		return nil, err
	}
	if err := f.mu.Lock(ctx); err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	if log.Deleted() {
		return nil, fmt.Errorf("%s: %w", log.Name(), layout.ErrDeleted)
	}
	var end int64
	if end, f.truncation = f.truncation.After(log.EndOffset()); end < f.start { // new records got lower offsets
		f.r.Close()
		f.startAt(end)
	}
	b, err := f.r.ReadContext(ctx, f.pos, size)
	if err == nil {
		f.pos += int64(len(b.B))
	}
	return b, err
}
