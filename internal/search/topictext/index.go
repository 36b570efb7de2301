package topictext

import (
	"slices"
	"sort"
)

const (
	// leastSpacing is the distance between two checkpoints of a round, in bytes, until there are too many.
	leastSpacing = 4 << 20
	// The checkpoints of a text hold at most mostOffsets offsets, but it may always have leastCheckpoints.
	mostOffsets      = 256 << 10
	leastCheckpoints = 32
	mostCheckpoints  = 4096
)

// An index describes the text that was merged so far, without its bytes.
type index struct {
	entries []indexEntry
	// end is the position after the last piece, and next the place from which a merge goes on there.
	end  int64
	next checkpoint
	// checkpoints is how many entries have one, and lastCheckpoint the position of the last of them.
	checkpoints    int
	lastCheckpoint int64
	spacing        int64
}

// An indexEntry describes a piece.
type indexEntry struct {
	pos   int64
	size  int
	sum   uint32
	round int
	// checkpoint is at the start of the piece. It may be nil, unless the piece is the first of its round.
	checkpoint *checkpoint
}

// A checkpoint is a place in a round from which a merge can start: the next offset of each log, and the ends of the round.
type checkpoint struct {
	round      int
	from, ends offsets
}

// beginRound begins the round up to new ends. The last one must be complete.
func (x *index) beginRound(ends offsets) { x.next = checkpoint{x.next.round + 1, x.next.from, ends} }

// add appends a new piece, which may be empty.
func (x *index) add(p *piece) {
	at := x.next
	x.next.from = p.next
	p.next = nil // the cache doesn't count that memory
	if len(p.text) == 0 {
		return
	}
	e := indexEntry{pos: x.end, size: len(p.text), sum: checksum(p.text), round: at.round}
	isFirst := len(x.entries) == 0 || x.entries[len(x.entries)-1].round != at.round
	if isFirst || e.pos-x.lastCheckpoint >= max(x.spacing, leastSpacing) {
		e.checkpoint = &at
		x.lastCheckpoint = e.pos
		x.checkpoints++
	}
	x.entries = append(x.entries, e)
	x.end += int64(e.size)
	if most := min(max(mostOffsets/len(at.ends), leastCheckpoints), mostCheckpoints); x.checkpoints > most {
		x.thinOut()
	}
}

// thinOut removes every other checkpoint within the rounds. If most of them begin a round, it forgets the oldest rounds instead.
func (x *index) thinOut() {
	var inner, starts []int
	for i, e := range x.entries {
		if i == 0 || x.entries[i-1].round != e.round {
			starts = append(starts, i)
		} else if e.checkpoint != nil {
			inner = append(inner, i)
		}
	}
	if len(starts) > len(inner) {
		x.forgetBefore(starts[len(starts)/4])
		return
	}
	for i := 0; i < len(inner); i += 2 {
		x.entries[inner[i]].checkpoint = nil
		x.checkpoints--
	}
	x.spacing = 2 * max(x.spacing, leastSpacing)
}

// forgetBefore removes the entries before one that has a checkpoint.
func (x *index) forgetBefore(first int) {
	for _, e := range x.entries[:first] {
		if e.checkpoint != nil {
			x.checkpoints--
		}
	}
	x.entries = slices.Clone(x.entries[first:])
}

// find returns the index of the piece with a position before the end, or −1 if it was forgotten.
func (x *index) find(pos int64) int {
	return sort.Search(len(x.entries), func(i int) bool { return x.entries[i].pos > pos }) - 1
}

// checkpointBefore returns the index of the last piece with a checkpoint, up to a given one.
func (x *index) checkpointBefore(i int) int {
	for x.entries[i].checkpoint == nil {
		i--
	}
	return i
}

// restOfRound returns the entries from one up to the end of its round.
func (x *index) restOfRound(first int) []indexEntry {
	rest := x.entries[first:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].round > rest[0].round })]
}
