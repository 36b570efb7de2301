package topictext

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/internal/search"
)

const (
	// The first piece of a merge is small, so that head needn't wait. Each further one is twice as large, up to mostPiece.
	firstPiece, mostPiece = 32 << 10, 512 << 10
	// Outside the cache, each open text holds up to heldPieces. Its pieces shrink, so that those of all fit into heldBytes.
	heldPieces, heldBytes = 5, 32 << 20
	// A merge stops and frees its memory if its reader pauses for longPause, or for shortPause while other merges run.
	shortPause, longPause = time.Second, 30 * time.Second
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(text []byte) uint32 { return crc32.Checksum(text, castagnoli) }

// errChanged is returned if a position no longer means what it has meant.
var errChanged = fmt.Errorf("records were removed or damaged, so the text has shifted: open the file again: %w", syscall.ESTALE)

// errDone ends a merge that has made all its pieces.
var errDone = errors.New("no more pieces are needed")

// A merge runs in the background, and makes pieces. Those that nobody has taken are not yet part of the text.
type merge struct {
	// pos is the position of the next piece, and end that after the last one, or openEnd.
	pos, end int64
	pieces   chan *piece
	// err is valid when pieces is closed.
	err    error
	cancel context.CancelFunc

	// These belong to its goroutine. due is how many more bytes it must make before its time slice may end.
	slice *timeSlice
	due   int64
}

// openEnd is the end of a merge that makes new pieces.
const openEnd = -1

// leadsTo reports whether going on to an old piece is cheaper than starting at its checkpoint, which reads a batch of each partition.
// It accepts nil.
func (m *merge) leadsTo(piecePos, checkpointPos int64) bool {
	return m != nil && m.pos <= piecePos && piecePos < m.end && checkpointPos-m.pos <= 2*leastSpacing
}

// largestPiece returns the size up to which new pieces may grow now.
func (all *Texts) largestPiece() int {
	return int(min(max(all.shareOf(heldBytes)/heldPieces, firstPiece), mostPiece))
}

// merger returns one for a reader that is known to want some bytes.
func (t *Text) merger(wanted int64) *search.Merger {
	return &search.Merger{
		Info: t.all.Info, Budget: t.all.budget, Times: t.times, Wanted: wanted, LongestRun: t.all.largestPiece(), Report: t.noteSkipped,
	}
}

// noteSkipped notes the damage that a merge skips. Deleted records are no news.
func (t *Text) noteSkipped(err error) {
	if batch.IsCorruption(err) {
		t.all.damaged.Store(t.first.ID(), nil)
		t.all.Log.Error("damaged batch", slog.Any("cause", err))
	}
}

// startMerge replaces the merge by one that calls run for some ranges.
func (t *Text) startMerge(m *merge, ranges []search.Range, run func(ctx context.Context) error) {
	t.stopMerge()
	ctx, cancel := context.WithCancel(context.Background())
	m.pieces = make(chan *piece, 2)
	m.cancel = cancel
	t.merge = m
	isStart := t.index.end == 0
	partitions := 0
	for _, r := range ranges {
		if r.From < r.To {
			partitions++
		}
	}
	go func() {
		defer close(m.pieces)
		m.slice, m.err = t.all.scheduler.await(ctx, partitions, isStart)
		if m.err == nil {
			defer m.slice.release()
			m.err = run(ctx)
		}
	}()
}

// stopMerge doesn't wait, because a merge may be stuck in a disk or a registry.
func (t *Text) stopMerge() {
	if t.merge != nil {
		t.merge.cancel()
		t.merge = nil
	}
}

// stopWhenIdle is called at the end of a read.
func (t *Text) stopWhenIdle() {
	if t.merge == nil {
		return
	}
	t.lastRead = time.Now()
	if t.idle == nil {
		t.idle = time.AfterFunc(shortPause, t.checkIdle)
	}
}

func (t *Text) checkIdle() {
	t.lockAlways()
	defer t.unlock()
	pause := time.Since(t.lastRead)
	if pause >= longPause || pause >= shortPause && t.all.budget.Merges() > 1 {
		t.stopMerge()
	}
	if t.merge == nil {
		t.idle = nil
		return
	}
	t.idle.Reset(shortPause)
}

// send passes a piece on to the reader.
func (m *merge) send(ctx context.Context, p *piece) error {
	m.due -= int64(len(p.text))
	for {
		m.slice.noteWork()
		select {
		case m.pieces <- p:
			if m.due < 0 && m.slice.isOver() {
				return errPreempted
			}
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(readerPause):
			if m.slice.isWanted() {
				return errPreempted
			}
		}
	}
}

// take returns the next piece. After the last one, it returns nil and the merge's error.
func (m *merge) take(ctx context.Context) (*piece, error) {
	var p *piece
	select {
	case p = <-m.pieces:
	case <-ctx.Done():
		if len(m.pieces) == 0 {
			return nil, ctx.Err()
		}
		p = <-m.pieces
	}
	if p == nil {
		return nil, m.err
	}
	p.pos = m.pos
	m.pos = p.end()
	return p, nil
}

// makeNew makes new pieces, which end between two records.
func (m *merge) makeNew(ctx context.Context, merger *search.Merger, ranges []search.Range, largest func() int) error {
	next := make(offsets, len(ranges))
	for i, r := range ranges {
		next[i] = r.From
	}
	var text []byte
	size := firstPiece
	send := func() error {
		p := &piece{text: text, next: slices.Clone(next)}
		size = min(2*size, largest())
		text = nil
		return m.send(ctx, p)
	}
	err := merger.Merge(ctx, ranges, func(lines *search.Stretch) error {
		if len(text)+lines.Size() > cap(text) {
			if len(text) > 0 {
				if err := send(); err != nil {
					return err
				}
			}
			text = recycle.Get(max(size, lines.Size()))[:0]
		}
		text = lines.AppendTo(text)
		for log, after := range lines.Offsets() {
			next[log] = after
		}
		return nil
	})
	if errors.Is(err, errPreempted) { // the last piece may not have been sent, so no later offsets must be
		return err
	}
	return cmp.Or(send(), err)
}

// makeAgain makes the pieces of some entries of one round again. It reads only those of their fields that never change.
func (m *merge) makeAgain(ctx context.Context, merger *search.Merger, ranges []search.Range, entries []indexEntry) error {
	text := recycle.Get(entries[0].size)[:0]
	err := merger.Merge(ctx, ranges, func(stretch *search.Stretch) error {
		lines := stretch.Text()
		for len(text)+len(lines) >= entries[0].size {
			rest := entries[0].size - len(text)
			text = append(text, lines[:rest]...)
			lines = lines[rest:]
			if checksum(text) != entries[0].sum {
				return errChanged
			}
			if err := m.send(ctx, &piece{text: text}); err != nil {
				return err
			}
			entries = entries[1:]
			if len(entries) == 0 {
				return errDone
			}
			text = recycle.Get(entries[0].size)[:0]
		}
		text = append(text, lines...)
		return nil
	})
	switch {
	case err == nil:
		return errChanged
	case errors.Is(err, errDone):
		return nil
	}
	return err
}
