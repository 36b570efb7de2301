package topictext

import (
	"slices"
	"sort"
)

const (
	// leastSpacing is the distance between two marks of a round, in bytes, until there are too many.
	leastSpacing = 4 << 20
	// The marks of a text have at most markedOffsets offsets, unless they would be fewer than leastMarks.
	markedOffsets = 256 << 10
	leastMarks    = 32
	mostMarks     = 4096
)

// An index describes the text that was made so far.
type index struct {
	pieces []piece
	// end is the position after them, and next the place from which a merge goes on there.
	end  int64
	next mark
	// marks is how many pieces have one, and marked the position of the last of them.
	marks   int
	marked  int64
	spacing int64
}

// A piece is some whole lines of one round.
type piece struct {
	pos  int64
	size int
	sum  uint32
	// round is that of its mark, which may be nil unless the piece is the first of the round.
	round int
	mark  *mark
}

// A mark is a place in a round from which a merge can go on.
type mark struct {
	round      int
	from, ends offsets
}

// beginRound begins the round up to new ends. The last one must be complete.
func (x *index) beginRound(ends offsets) { x.next = mark{x.next.round + 1, x.next.from, ends} }

// add appends a new piece, which may be empty.
func (x *index) add(m made) {
	at := x.next
	x.next.from = m.next
	if len(m.text) == 0 {
		return
	}
	p := piece{pos: x.end, size: len(m.text), sum: checksum(m.text), round: at.round}
	isFirst := len(x.pieces) == 0 || x.pieces[len(x.pieces)-1].round != at.round
	if isFirst || p.pos-x.marked >= max(x.spacing, leastSpacing) {
		p.mark = &at
		x.marked = p.pos
		x.marks++
	}
	x.pieces = append(x.pieces, p)
	x.end += int64(p.size)
	if most := min(max(markedOffsets/len(at.ends), leastMarks), mostMarks); x.marks > most {
		x.thinOut()
	}
}

// thinOut removes every other mark within the rounds. If most marks begin a round, it forgets the oldest rounds instead.
func (x *index) thinOut() {
	var inner, starts []int
	for i, p := range x.pieces {
		if i == 0 || x.pieces[i-1].round != p.round {
			starts = append(starts, i)
		} else if p.mark != nil {
			inner = append(inner, i)
		}
	}
	if len(starts) > len(inner) {
		x.forgetBefore(starts[len(starts)/4])
		return
	}
	for i := 0; i < len(inner); i += 2 {
		x.pieces[inner[i]].mark = nil
		x.marks--
	}
	x.spacing = 2 * max(x.spacing, leastSpacing)
}

// forgetBefore removes the pieces before one that has a mark.
func (x *index) forgetBefore(first int) {
	for _, p := range x.pieces[:first] {
		if p.mark != nil {
			x.marks--
		}
	}
	x.pieces = slices.Clone(x.pieces[first:])
}

// find returns the index of the piece with a position before the end, or −1 if it was forgotten.
func (x *index) find(pos int64) int {
	return sort.Search(len(x.pieces), func(i int) bool { return x.pieces[i].pos > pos }) - 1
}

// markBefore returns the index of the last piece with a mark, up to a given one.
func (x *index) markBefore(i int) int {
	for x.pieces[i].mark == nil {
		i--
	}
	return i
}

// restOfRound returns the pieces from one up to the end of its round.
func (x *index) restOfRound(first int) []piece {
	rest := x.pieces[first:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].round > rest[0].round })]
}
