package view

import (
	"context"
	"math"
	"sync/atomic"

	"klogfs/logstore/format"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// A View presents the records of a log, or a selection of them, as text. The package comment
// describes its positions. It is safe for concurrent use.
type View struct {
	views     *Views
	format    format.Formatter
	samples   *samples
	selection *Selection // nil for all records

	generation generation
	// numbering is the last result of Numbering while the generation was the current one.
	numbering atomic.Pointer[uint64]

	// cacheKey is the view's key in the cache of selections, or nil if it isn't there.
	cacheKey *selectionKey

	// readersMu guards the number of open readers. It is never held for long.
	readersMu locks.Mutex[locks.ViewCounting]
	readers   int
	// lastClosed is set when the last reader is closed, until an update has removed the gaps.
	lastClosed bool

	// mu guards the fields below.
	mu     locks.Turn[locks.ViewMu]
	pieces []piece // in the order of the segments
	// reached is the number of pieces that have a position. The others weren't needed yet, and of the
	// last one only a part may be measured.
	reached int
	// gapless is the number of pieces at the start that are final and have no gap before them. Updates skip them.
	gapless int
	// unplaced is set while new pieces before old ones may have no position. Measuring them can take several updates.
	unplaced bool
	// segments and start are the log's segments and start offset at the last update.
	segments []*segment.Segment
	start    int64
	// fixed is set while a reader may know positions, so that they must not change.
	fixed bool
	// maxEnd is the largest end that the text has had while readers were open, and read the end of what
	// they have read. New text comes after both.
	maxEnd int64
	read   atomic.Int64
	// cachedSize is the memory in bytes that the cache counts for the view.
	cachedSize int64
	// passed has the transactions that the pieces have passed, also those that are gone.
	passed []*partition.Passed
}

// SizeContext returns the current length of the text in bytes. It may take long, because text that wasn't
// measured before is decoded.
func (v *View) SizeContext(ctx context.Context) (int64, error) {
	return v.size(ctx, v.newGoal(wholeText))
}

func (v *View) size(ctx context.Context, g goal) (int64, error) {
	if err := v.lockUpdated(ctx, g); err != nil {
		return 0, err
	}
	defer v.mu.Unlock()
	return v.endOf(v.reached), nil
}

// endOf returns the position after the first n pieces. The caller must hold mu.
func (v *View) endOf(n int) int64 {
	if n > 0 {
		return v.pieces[n-1].end()
	}
	return 0
}

// wholeText is a position after all text.
const wholeText = math.MaxInt64

// lockUpdated locks mu, and updates the pieces up to a goal. If it fails, mu is not locked. It unlocks mu
// while it measures text, so that other readers can go on.
func (v *View) lockUpdated(ctx context.Context, g goal) error {
	var cold coldParts
	for retries := partition.Retries(0); ; {
		if err := v.mu.Lock(ctx); err != nil {
			return err
		}
		todo, err := v.update(ctx, g)
		if err == nil && todo == nil {
			return nil
		}
		v.mu.Unlock()
		if err == nil {
			if g.to == wholeText && !v.views.Log.Env.Own {
				cold.note(todo)
			}
			err = todo.measure(ctx, v.measuresOthers(g), g.allowed)
			cold.drop(todo)
		}
		if err != nil && !retries.Again(v.views.Log, err) {
			return err
		}
	}
}

// measuresOthers reports whether a goal should also measure other formats. Values without a schema are much faster alone.
func (v *View) measuresOthers(g goal) bool {
	f := &v.format
	if f.Format == format.Decoded && !g.wantsOthers && (f.Schemas == nil || !f.Schemas.InUse()) {
		return false
	}
	return g.to == wholeText && f.Format != format.Values
}

// goal is how far the text must be measured: up to a position of the view, but not beyond the end that
// the log had when the goal was set.
type goal struct {
	to   int64
	last *segment.Segment // nil if the log was empty
	size int64            // of the last segment
	// offset is one that must have a position, too, or −1.
	offset  int64
	allowed *allowance
	// wantsOthers is set if the other formats will be measured next.
	wantsOthers bool
}

func (v *View) newGoal(to int64) goal {
	g := goal{to: to, offset: -1}
	if segments := v.views.Log.Segments(); len(segments) > 0 {
		g.last = segments[len(segments)-1]
		g.size = g.last.Size()
	}
	return g
}

// update makes the pieces match the current segments and their text. It returns what must be measured
// first, or nil if the goal was reached. It fails if a segment is deleted meanwhile. The
// caller must hold mu.
func (v *View) update(ctx context.Context, g goal) (todo *measureTask, err error) {
	v.updateFixed()
	start, err := v.views.Log.DecidedStart(v.selection.isStable())
	if err != nil {
		return nil, err
	}
	if err := v.checkPassed(); err != nil {
		return nil, err
	}
	if err := v.updateSegments(); err != nil {
		return nil, err
	}
	if start < v.start || start > v.start && len(v.pieces) > 0 && v.pieces[0].seg.Base < start {
		v.setSegments(v.segments) // to hide the text below the log start
	}
	if todo, err = v.updatePieces(ctx, start, g); err != nil || todo != nil {
		return todo, err
	}
	if v.unplaced {
		v.place()
	}
	v.start = start
	v.gapsRemoved()
	v.updateCachedSize()
	return nil, nil
}

// Log returns the log.
func (v *View) Log() *partition.Log { return v.views.Log }

// updateSegments makes the pieces match the current segments, without their text. The caller must hold mu.
func (v *View) updateSegments() error {
	if err := v.views.Log.CheckOpen(); err != nil {
		return err
	}
	if v.fixed {
		// Remember the end before each update: a segment that is retired during one loses its text.
		v.maxEnd = max(v.maxEnd, v.endOf(v.reached), v.read.Load())
	}
	segments := v.views.Log.Segments()
	if v.selection != nil {
		segments = v.selection.segments(segments)
	}
	if !v.hasSegments(segments) && !v.changeEnds(segments) {
		v.setSegments(segments)
	}
	v.segments = segments
	return nil
}

// dropRetired lets go of the segments that are gone. The readers of the view may never read again.
func (v *View) dropRetired() {
	if v.mu.TryLock() { // else its holder does that
		defer v.mu.Unlock()
		v.updateFixed()
		_ = v.updateSegments() // the next read returns the error
	}
}

// countReaders adds n to the number of open readers.
func (v *View) countReaders(n int) {
	v.readersMu.Lock()
	defer v.readersMu.Unlock()
	v.readers += n
	v.lastClosed = v.lastClosed || v.readers == 0
}

// updateFixed sets fixed. A reader that was opened after the last one was closed knows no positions
// before the next update. The caller must hold mu.
func (v *View) updateFixed() {
	v.readersMu.Lock()
	defer v.readersMu.Unlock()
	v.fixed = v.readers > 0 && !v.lastClosed
}

// gapsRemoved is called after a complete update. The caller must hold mu.
func (v *View) gapsRemoved() {
	v.readersMu.Lock()
	defer v.readersMu.Unlock()
	v.lastClosed = v.lastClosed && v.fixed
}
