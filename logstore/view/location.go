package view

import (
	"context"
	"fmt"
	"math"
	"sort"
	"syscall"

	"klogfs/index"
	"klogfs/logstore/segment"
)

// location says where the text at a position of a view is read.
type location struct {
	piece // has no segment at the end of the text
	// start is the position in the view where text follows. If there is a gap at the requested
	// position, it is the end of the gap.
	start int64
	// entry has the batch of the segment where decoding begins.
	entry index.TextEntry
}

// progress is how far a stream has read the log.
type progress struct {
	seg *segment.Segment // the segment that was read last, or nil
	// offset is the next offset to read.
	offset int64
	// pos is the position of the next batch in the segment, −1 after an error.
	pos int64
	// unmeasured is set if the stream has read the segment while its length wasn't known. Then other text may
	// have got positions that the stream has passed.
	unmeasured bool
	// partial is how many bytes of the record at offset were read. It is 0, except within a large record.
	partial int64
}

// errRecordGone is returned for a line that can't be completed. All reads return it until the reader seeks.
var errRecordGone = fmt.Errorf("removed while it was read: %w", syscall.ESTALE)

// recordGone returns errRecordGone for the current record.
func (p *progress) recordGone() error {
	return fmt.Errorf("%s: record %d was %w", p.seg.Env.TopicPartition, p.offset, errRecordGone)
}

// locate returns where to read the text at a position. If the segment that the stream has read was
// deleted or replaced, the text continues at the next offset. locate returns an error if there is damage
// before that text.
func (v *View) locate(ctx context.Context, pos int64, last progress) (l location, err error) {
	if pos, err = v.lockAt(ctx, pos, last); err != nil {
		return location{}, err
	}
	defer v.mu.Unlock()
	if last.partial > 0 && last.offset < v.views.Log.LogStartOffset() {
		return location{}, last.recordGone()
	}
	l.piece, l.start = v.pieceAt(pos)
	if !v.views.opts.SkipCorrupt {
		end := l.start
		if l.seg == nil {
			end = math.MaxInt64
		}
		if err := v.damageWithin(pos, end); err != nil {
			return location{}, err
		}
	}
	if l.seg != nil {
		l.entry = l.text.search(l.textPos(l.start))
		if !l.whole {
			l.stop, err = l.text.readable()
		}
	}
	return l, err
}

// lockAt is like lockUpdated, but updates the pieces up to the position where a stream goes on, and returns it.
// That is pos, unless the segment that the stream has read is gone.
func (v *View) lockAt(ctx context.Context, pos int64, last progress) (int64, error) {
	for g := v.newGoal(pos); ; {
		if err := v.lockUpdated(ctx, g); err != nil {
			return 0, err
		}
		if last.seg == nil || v.has(last.seg) {
			return pos, nil
		}
		if g.offset != last.offset {
			v.mu.Unlock()
			g.offset = last.offset
			continue
		}
		next, err := v.positionOf(ctx, last)
		if err != nil {
			v.mu.Unlock()
			return 0, err
		}
		if !last.unmeasured {
			next = max(next, pos)
		}
		if next <= g.to {
			return next, nil
		}
		v.mu.Unlock()
		g.to = next // it may be the end of a piece, and the next one must have a position
	}
}

// pieceAt returns the piece at a position, or the next one after it, and the first position in it
// from pos on. At the end of the text the piece is empty. The caller must hold mu.
func (v *View) pieceAt(pos int64) (piece, int64) {
	i := sort.Search(v.reached, func(i int) bool { return v.pieces[i].end() > pos || !v.pieces[i].whole })
	// After a piece that can still grow there is no gap, but room for a transaction that a truncation has opened again.
	growing := sort.Search(v.reached, func(i int) bool { return !v.pieces[i].final })
	if i == v.reached || i > growing {
		return piece{}, pos
	}
	return v.pieces[i], max(pos, v.pieces[i].pos)
}

// positionOf returns the position of the text that follows what a stream has read. The caller must hold mu.
func (v *View) positionOf(ctx context.Context, last progress) (int64, error) {
	i := sort.Search(v.reached, func(i int) bool { return v.pieces[i].seg.Base > last.offset }) - 1
	if i < 0 {
		return 0, nil
	}
	p := &v.pieces[i]
	text, _, err := p.text.sizeBelow(ctx, last.offset)
	if err == nil && last.partial > 0 {
		var end int64
		if end, _, err = p.text.sizeBelow(ctx, last.offset+1); err == nil && end == text {
			err = last.recordGone()
		}
	}
	return p.pos + max(text-p.hidden, 0) + last.partial, err
}

// damageWithin returns the error of the first damage between two positions, inclusive, or nil.
// Pieces without text can be damaged, too. The caller must hold mu.
func (v *View) damageWithin(first, last int64) error {
	i := sort.Search(v.reached, func(i int) bool { return v.pieces[i].end() >= first })
	for ; i < v.reached && v.pieces[i].pos <= last; i++ {
		p := &v.pieces[i]
		if err := p.text.damageWithin(p.firstBatch, max(p.textPos(first), p.hidden), p.textPos(min(last, p.end()))); err != nil {
			return err
		}
	}
	return nil
}
