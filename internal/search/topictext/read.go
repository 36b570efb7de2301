package topictext

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"klogfs/logstore/partition"
)

var errForgotten = fmt.Errorf("the file has grown too often since it was opened to go back so far: open it again: %w", syscall.ESTALE)

// fill reads text from a position, up to the ends of the latest snapshot. It also returns the number of bytes before an error.
func (t *Text) fill(ctx context.Context, dest []byte, pos int64) (n int, _ error) {
	var last *piece
	defer func() { last.release() }()
	var err error
	for n < len(dest) {
		var p *piece
		p, err = t.pieceAt(ctx, pos+int64(n))
		if p == nil {
			break
		}
		last.release()
		last = p
		n += copy(dest[n:], p.text[pos+int64(n)-p.pos:])
	}
	if last != nil && (err == nil || ctx.Err() == nil) { // a canceled read is repeated
		t.setCurrent(last.share())
	}
	return n, err
}

func (t *Text) setCurrent(p *piece) {
	t.current.release()
	t.current = p
}

// pieceAt returns the piece with a position, or nil at the end of the text. The caller must release it.
func (t *Text) pieceAt(ctx context.Context, pos int64) (*piece, error) {
	if c := t.current; c != nil && pos >= c.pos && pos < c.end() {
		return c.share(), nil
	}
	if pos < t.index.end {
		return t.oldPiece(ctx, pos)
	}
	for {
		p, err := t.newPiece(ctx)
		if p == nil || pos < p.end() {
			return p, err
		}
		p.release()
	}
}

// newPiece adds the next piece to the text. It returns nil at the end of the text.
func (t *Text) newPiece(ctx context.Context) (*piece, error) {
	for {
		if t.merge == nil || t.merge.end != openEnd {
			if isStarted, err := t.mergeOn(ctx); !isStarted {
				return nil, err
			}
		}
		p, err := t.merge.take(ctx)
		if stale := t.checkLogs(); stale != nil { // it also explains an error of the merge
			t.stopMerge()
			return nil, stale
		}
		if errors.Is(err, errPreempted) {
			t.stopMerge()
			continue
		}
		if errors.Is(err, partition.ErrEndFell) {
			if err = t.lowerEnds(ctx); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, err
		}
		if p == nil {
			t.stopMerge()
			t.index.next.from = t.index.next.ends
			continue
		}
		t.index.add(p)
		t.index.limitRounds(max(t.all.shareOf(roundsBytes), leastRoundsBytes))
		if len(p.text) > 0 {
			return t.all.cache.add(t, p), nil
		}
	}
}

// mergeOn starts a merge at the end of the index, and reports whether there are offsets left for one.
func (t *Text) mergeOn(ctx context.Context) (bool, error) {
	for x := &t.index; ; x.beginRound(t.nextEnds()) {
		ranges, err := t.ranges(ctx, x.next.from, x.next.ends)
		if err != nil {
			return false, err
		}
		if ranges != nil {
			merger := t.merger(x.end - x.round.start)
			m := &merge{pos: x.end, end: openEnd, due: mostPiece}
			t.startMerge(m, ranges, func(ctx context.Context) error { return m.makeNew(ctx, merger, ranges, t.all.largestPiece) })
			return true, nil
		}
		t.endRound()
		if slices.Equal(x.next.ends, t.ends()) {
			return false, nil
		}
	}
}

// oldPiece returns a piece that was made before.
func (t *Text) oldPiece(ctx context.Context, pos int64) (*piece, error) {
	i := t.index.find(pos)
	if i < 0 {
		return nil, errForgotten
	}
	wanted := t.index.entries[i].pos
	if p := t.all.cache.get(t, wanted); p != nil {
		return p, nil
	}
	first := t.index.checkpointBefore(i)
	isJump := !t.merge.leadsTo(wanted, t.index.entries[first].pos)
	if isJump {
		if err := t.mergeAgain(ctx, first, wanted); err != nil {
			return nil, err
		}
	}
	for {
		p, err := t.takeAgain(ctx)
		if errors.Is(err, errPreempted) {
			t.stopMerge()
			return t.oldPiece(ctx, pos)
		}
		if err != nil {
			return nil, err
		}
		if p.pos == wanted {
			if isJump {
				t.takeUpToCheckpoint(ctx, i)
			}
			return p, nil
		}
		p.release()
	}
}

// mergeAgain starts a merge at a piece with a checkpoint, for a later position.
func (t *Text) mergeAgain(ctx context.Context, first int, wanted int64) error {
	entries := t.index.restOfRound(first)
	at := entries[0].checkpoint()
	ranges, err := t.ranges(ctx, at.from, at.ends)
	if err != nil {
		return err
	}
	merger := t.merger(wanted)
	last := entries[len(entries)-1]
	m := &merge{pos: entries[0].pos, end: last.pos + int64(last.size), due: wanted - entries[0].pos + leastSpacing}
	t.startMerge(m, ranges, func(ctx context.Context) error { return m.makeAgain(ctx, merger, ranges, entries) })
	return nil
}

// takeAgain returns the next piece of a merge that has one left.
func (t *Text) takeAgain(ctx context.Context) (*piece, error) {
	p, err := t.merge.take(ctx)
	if p == nil {
		return nil, err
	}
	return t.all.cache.add(t, p), nil
}

// takeUpToCheckpoint puts some pieces after one into the cache. A program that alternates between several places would
// otherwise start a merge for each piece.
func (t *Text) takeUpToCheckpoint(ctx context.Context, after int) {
	for _, e := range t.index.entries[after+1:] {
		if e.from != nil || e.pos-t.index.entries[after].pos > leastSpacing {
			return
		}
		p, err := t.takeAgain(ctx)
		if err != nil { // a read of that piece gets the error
			return
		}
		p.release()
	}
}

// dropBefore removes the pieces that a reader has passed from the cache. Their memory is still in the processor's cache.
func (t *Text) dropBefore(pos int64) {
	for i := t.index.find(pos) - 1; i >= 0; i-- {
		if !t.all.cache.remove(t, t.index.entries[i].pos) {
			return
		}
	}
}
