package view

import (
	"context"
	"math"
	"slices"
	"sort"

	"klogfs/index"
	"klogfs/logstore/segment"
)

// piece is the text of one segment within a view.
type piece struct {
	seg  *segment.Segment
	text *segmentText // nil until it is measured
	// pos is the position of the piece in the view, −1 if it has none yet. size is its length in
	// bytes.
	pos, size int64
	// hidden is the length of the text of records below start, the log start offset. This text is at the
	// start of the segment, and not in the piece.
	hidden, start int64
	// firstBatch is the position in the segment of the first batch that isn't hidden, and stop the one where
	// the text ends. Readers stop there, so that they know only positions that the view has.
	firstBatch, stop int64
	// whole is set if the segment was measured to its end. Otherwise readers go on after stop, and measure
	// the text that they read.
	whole bool
	// final is set when size can't change anymore.
	final bool
}

func (p *piece) end() int64 { return p.pos + p.size }

// textPos returns the position in the segment's text for a position in the view.
func (p *piece) textPos(pos int64) int64 { return pos - p.pos + p.hidden }

// hasSegments reports whether the pieces are those of the given segments.
func (v *View) hasSegments(segments []*segment.Segment) bool {
	if len(v.pieces) != len(segments) {
		return false
	}
	if len(segments) > 0 && len(v.segments) == len(segments) && &v.segments[0] == &segments[0] {
		return true // a log replaces its slice of segments, and never changes it
	}
	for i := range segments {
		if v.pieces[i].seg != segments[i] {
			return false
		}
	}
	return true
}

// has reports whether the view has a piece of a segment.
func (v *View) has(s *segment.Segment) bool {
	i := sort.Search(len(v.pieces), func(i int) bool { return v.pieces[i].seg.Base >= s.Base })
	return i < len(v.pieces) && v.pieces[i].seg == s
}

// changeEnds is like setSegments, but only for the usual change: segments were removed at the start of the
// log and added at its end, if any. The other pieces stay as they are. It reports whether that was so.
func (v *View) changeEnds(segments []*segment.Segment) bool {
	if len(segments) == 0 || len(v.pieces) != len(v.segments) { // place has left out some
		return false
	}
	removed := sort.Search(len(v.segments), func(i int) bool { return v.segments[i].Base >= segments[0].Base })
	kept := v.segments[removed:]
	if len(kept) == 0 || len(kept) > len(segments) || !slices.Equal(kept, segments[:len(kept)]) {
		return false
	}
	if removed > 0 {
		v.gapless = 0
	}
	clear(v.pieces[:removed])
	v.pieces, v.reached = v.pieces[removed:], max(v.reached-removed, 0)
	for _, s := range segments[len(kept):] {
		v.pieces = append(v.pieces, piece{seg: s, pos: -1})
	}
	return true
}

// setSegments removes the pieces of other segments, and adds pieces for new ones. While a reader is
// open, the other pieces keep their positions.
func (v *View) setSegments(segments []*segment.Segment) {
	v.reached, v.gapless, v.unplaced = 0, 0, v.fixed
	known := make(map[*segment.Segment]piece, len(v.pieces))
	for _, p := range v.pieces {
		known[p.seg] = p
	}
	v.pieces = make([]piece, 0, len(segments))
	for _, s := range segments {
		p, ok := known[s]
		if !ok || !v.fixed {
			p = piece{seg: s, text: p.text, pos: -1}
		}
		p.final = false // updatePieces expects the final pieces first, and new ones may be before this one
		v.pieces = append(v.pieces, p)
		if p.pos >= 0 {
			v.reached = len(v.pieces)
		}
	}
	v.start = 0 // the text below the log start must be hidden again
}

// updatePieces updates the sizes of the pieces that may have grown, and gives positions to new ones,
// until it reaches the goal. It returns what must be measured first, if anything.
func (v *View) updatePieces(ctx context.Context, start int64, g goal) (*measureTask, error) {
	first, end := v.firstToUpdate()
	known := v.reached
	for i := first; i < len(v.pieces); i++ {
		p := &v.pieces[i]
		if i >= known && end > g.to && p.seg.Base > g.offset {
			break
		}
		if todo, err := v.measureHidden(ctx, p, start); err != nil || todo != nil {
			return todo, err
		}
		empty := p.size == 0
		if err := v.updatePiece(ctx, p, start); err != nil {
			return nil, err
		}
		v.setPosition(p, end, i >= known, empty)
		if p.pos >= 0 {
			end = p.end()
		}
		v.reached = max(v.reached, i+1)
		last := i >= known-1
		if p.final || p.whole && !last {
			continue
		}
		if p.whole {
			// The piece can still grow. If it has an open transaction, others may follow. They get no
			// positions in this update, even if the transaction has just ended.
			return nil, v.clearTruncated(ctx, v.pieces[i+1:])
		}
		// If text after this piece has positions, the piece must be measured to its end.
		if last && p.text.isLoaded() && v.reaches(i, end, g) {
			break
		}
		most := int64(measureStep)
		if last && v.nextBase(i) > g.offset {
			most = min(max(g.to-end, 0), measureStep) // 0 only loads the text index
		}
		return v.nextTask(ctx, i, most)
	}
	return nil, nil
}

// measureHidden returns what must be measured to know the length of the text below the log start offset, or
// nil. If updatePiece measured it, everybody who looks at the size would wait.
func (v *View) measureHidden(ctx context.Context, p *piece, start int64) (*measureTask, error) {
	if start == p.start || p.seg.Base >= start {
		return nil, nil
	}
	if err := v.setText(ctx, p); err != nil || p.text.hasEnded() {
		return nil, err
	}
	if !p.text.isLoaded() {
		return &measureTask{texts: []*segmentText{p.text}}, nil // only loads the text index
	}
	pos, err := p.seg.SeekOffset(start)
	if behind := pos - p.text.covered(); err == nil && behind > 0 {
		return &measureTask{texts: []*segmentText{p.text}, most: min(behind, measureStep)}, nil
	}
	return nil, err
}

// setPosition sets the position of a piece. end is that of the text before it. isNew is set if the piece had
// no position, and wasEmpty if it had no text.
func (v *View) setPosition(p *piece, end int64, isNew, wasEmpty bool) {
	switch {
	case !v.fixed:
		p.pos = end
	case isNew:
		p.pos = max(end, v.maxEnd, v.read.Load())
	case wasEmpty && p.pos >= 0:
		// A truncation has opened a transaction again. When it ends, the pieces before this one may need more room.
		p.pos = max(p.pos, end)
	}
}

// clearTruncated removes text that was measured before a truncation, from pieces that come after the start of an open
// transaction. None of their bytes can be read now, and the transaction may end differently.
func (v *View) clearTruncated(ctx context.Context, pieces []piece) error {
	for i := range pieces {
		if err := v.setText(ctx, &pieces[i]); err != nil {
			return err
		}
		pieces[i].text.clearTruncated(0)
	}
	return nil
}

// reaches reports whether the text of the pieces up to i, which ends at a position, is enough for a goal.
func (v *View) reaches(i int, end int64, g goal) bool {
	p := &v.pieces[i]
	if p.seg == g.last && p.stop >= g.size {
		return true
	}
	return end >= g.to && v.nextBase(i) > g.offset
}

// nextBase returns the first offset after a piece.
func (v *View) nextBase(i int) int64 {
	if i+1 == len(v.pieces) {
		return math.MaxInt64
	}
	return v.pieces[i+1].seg.Base
}

// firstToUpdate returns the first piece that may change, and its position. If no reader is open, the gaps
// of the last readers are removed first.
func (v *View) firstToUpdate() (i int, pos int64) {
	for ; v.gapless < len(v.pieces) && v.pieces[v.gapless].final; v.gapless++ {
		p, end := &v.pieces[v.gapless], v.endOf(v.gapless)
		if v.fixed && p.pos != end {
			break
		}
		p.pos = end
	}
	i = v.gapless
	if v.fixed {
		i = sort.Search(len(v.pieces), func(i int) bool { return !v.pieces[i].final })
	} else {
		v.maxEnd = 0
		v.read.Store(0)
	}
	return i, v.endOf(i)
}

// updatePiece updates the size of a piece from its text. It hides the records below the log start offset,
// whose text leaves a gap.
func (v *View) updatePiece(ctx context.Context, p *piece, start int64) error {
	if err := v.setText(ctx, p); err != nil {
		return err
	}
	readable, err := p.text.readable()
	if err != nil {
		return err
	}
	p.text.clearTruncated(readable)
	if start != p.start && p.seg.Base < start {
		hidden, firstBatch, err := p.text.sizeBelow(ctx, start)
		if err != nil {
			return err
		}
		more := max(hidden-p.hidden, 0)
		p.firstBatch = firstBatch
		p.hidden += more
		p.start = start
		if p.pos >= 0 {
			p.pos += more
		}
	}
	sealed := p.seg.Sealed()
	var end index.TextEntry
	end, p.whole = p.text.end(readable)
	p.size, p.stop = max(end.Text-p.hidden, 0), end.Position
	p.final = p.whole && sealed && readable == p.seg.Size()
	return nil
}

// nextTask returns the texts that are measured next, beginning with that of a piece.
func (v *View) nextTask(ctx context.Context, i int, most int64) (*measureTask, error) {
	todo := &measureTask{most: most}
	for size := int64(0); i < len(v.pieces) && size <= most; i++ {
		p := &v.pieces[i]
		if err := v.setText(ctx, p); err != nil {
			return nil, err
		}
		todo.texts = append(todo.texts, p.text)
		size += p.seg.Size() - p.text.covered()
	}
	return todo, nil
}

// setText sets the text of a piece, if it has none.
func (v *View) setText(ctx context.Context, p *piece) (err error) {
	if p.text == nil {
		p.text, err = v.views.texts.selected(ctx, p.seg, v.format, v.selection)
	}
	return err
}

// place gives positions to new pieces before old ones, while a reader is open. They are of segments that
// the cleaner has written. Each is placed at the end of the gap that the replaced segments have left.
// The cleaner only removes records, so the piece fits there, and no text moves to a lower position,
// where a reader would miss it. If there is no room, the piece is left out until the last reader is
// closed.
func (v *View) place() {
	next := int64(-1)
	for i := v.reached - 1; i >= 0; i-- {
		p := &v.pieces[i]
		if p.pos < 0 && next >= 0 {
			p.pos = max(next-p.size, -1)
		}
		if p.pos >= 0 {
			next = p.pos
		}
	}
	placed, end := v.pieces[:0], int64(0)
	for _, p := range v.pieces[:v.reached] {
		if p.pos >= end {
			placed = append(placed, p)
			end = p.end()
		}
	}
	rest := v.pieces[v.reached:]
	v.reached, v.unplaced = len(placed), false
	v.pieces = append(placed, rest...)
}
