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

// fill reads text from a position, up to the ends of the last look. It also returns the number of bytes before an error.
func (t *Text) fill(ctx context.Context, dest []byte, pos int64) (n int, _ error) {
	var last *buffer
	defer func() { last.release() }()
	var err error
	for n < len(dest) {
		var b *buffer
		b, err = t.bufferAt(ctx, pos+int64(n))
		if b == nil {
			break
		}
		last.release()
		last = b
		n += copy(dest[n:], b.text[pos+int64(n)-b.pos:])
	}
	if last != nil && (err == nil || ctx.Err() == nil) { // a canceled read is repeated
		t.setCurrent(last.share())
	}
	return n, err
}

func (t *Text) setCurrent(b *buffer) {
	t.current.release()
	t.current = b
}

// bufferAt returns the piece with a position, or nil at the end of the text. The caller must release it.
func (t *Text) bufferAt(ctx context.Context, pos int64) (*buffer, error) {
	if c := t.current; c != nil && pos >= c.pos && pos < c.end() {
		return c.share(), nil
	}
	if pos < t.index.end {
		return t.oldBuffer(ctx, pos)
	}
	for {
		b, err := t.newBuffer(ctx)
		if b == nil || pos < b.end() {
			return b, err
		}
		b.release()
	}
}

// newBuffer adds the next piece to the text. It returns nil at the end of the text.
func (t *Text) newBuffer(ctx context.Context) (*buffer, error) {
	for {
		if t.merge == nil || t.merge.end != openEnd {
			if isStarted, err := t.mergeOn(ctx); !isStarted {
				return nil, err
			}
		}
		piece, ok, err := t.merge.take(ctx)
		if stale := t.checkLogs(); stale != nil { // it also explains an error of the merge
			t.stopMerge()
			return nil, stale
		}
		if errors.Is(err, errTurnOver) {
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
		if !ok {
			t.stopMerge()
			t.index.next.from = t.index.next.ends
			continue
		}
		pos := t.index.end
		t.index.add(piece)
		if len(piece.text) > 0 {
			return t.all.cache.add(t, pos, piece.text), nil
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
			merger := t.merger()
			m := &merge{pos: x.end, end: openEnd, due: mostPiece}
			t.startMerge(m, ranges, func(ctx context.Context) error { return m.makeNew(ctx, merger, ranges) })
			return true, nil
		}
		t.endRound()
		if slices.Equal(x.next.ends, t.ends()) {
			return false, nil
		}
	}
}

// oldBuffer returns a piece that was made before.
func (t *Text) oldBuffer(ctx context.Context, pos int64) (*buffer, error) {
	i := t.index.find(pos)
	if i < 0 {
		return nil, errForgotten
	}
	wanted := t.index.pieces[i].pos
	if b := t.all.cache.get(t, wanted); b != nil {
		return b, nil
	}
	first := t.index.markBefore(i)
	isJump := !t.merge.leadsTo(wanted, t.index.pieces[first].pos)
	if isJump {
		if err := t.mergeAgain(ctx, first, wanted); err != nil {
			return nil, err
		}
	}
	for {
		b, err := t.takeAgain(ctx)
		if errors.Is(err, errTurnOver) {
			t.stopMerge()
			return t.oldBuffer(ctx, pos)
		}
		if err != nil {
			return nil, err
		}
		if b.pos == wanted {
			if isJump {
				t.takeUpToMark(ctx, i)
			}
			return b, nil
		}
		b.release()
	}
}

// mergeAgain starts a merge at a piece with a mark, for a later position.
func (t *Text) mergeAgain(ctx context.Context, first int, wanted int64) error {
	pieces := t.index.restOfRound(first)
	ranges, err := t.ranges(ctx, pieces[0].mark.from, pieces[0].mark.ends)
	if err != nil {
		return err
	}
	merger := t.merger()
	last := pieces[len(pieces)-1]
	m := &merge{pos: pieces[0].pos, end: last.pos + int64(last.size), due: wanted - pieces[0].pos + leastSpacing}
	t.startMerge(m, ranges, func(ctx context.Context) error { return m.makeAgain(ctx, merger, ranges, pieces) })
	return nil
}

// takeAgain returns the next piece of a merge that has one left.
func (t *Text) takeAgain(ctx context.Context) (*buffer, error) {
	pos := t.merge.pos
	piece, ok, err := t.merge.take(ctx)
	if !ok {
		return nil, err
	}
	return t.all.cache.add(t, pos, piece.text), nil
}

// takeUpToMark puts some pieces after one into the cache. A program that reads at several places in turn would otherwise start a
// merge for each piece.
func (t *Text) takeUpToMark(ctx context.Context, after int) {
	for _, p := range t.index.pieces[after+1:] {
		if p.mark != nil || p.pos-t.index.pieces[after].pos > leastSpacing {
			return
		}
		b, err := t.takeAgain(ctx)
		if err != nil { // a read of that piece gets the error
			return
		}
		b.release()
	}
}

// dropBefore removes the pieces that a reader has passed from the cache. Their memory is still in the processor's cache.
func (t *Text) dropBefore(pos int64) {
	for i := t.index.find(pos) - 1; i >= 0; i-- {
		if !t.all.cache.remove(t, t.index.pieces[i].pos) {
			return
		}
	}
}
