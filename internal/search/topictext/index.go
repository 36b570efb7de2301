package topictext

import (
	"slices"
	"sort"
)

const (
	// leastSpacing is the distance between two checkpoints of a round, in bytes, until there are too many.
	leastSpacing = 4 << 20
	// The checkpoints within rounds hold at most mostOffsets offsets, but a text may always have leastCheckpoints.
	mostOffsets      = 256 << 10
	leastCheckpoints = 32
	mostCheckpoints  = 4096

	// The open texts of a mount share roundsBytes for their rounds, but each may have leastRoundsBytes.
	roundsBytes, leastRoundsBytes = 32 << 20, 256 << 10
	// roundBytes is the memory of a round and its first entry, without the packed ends.
	roundBytes = 80
)

// An index describes the text that was merged so far, without its bytes.
type index struct {
	entries []indexEntry
	// end is the position after the last piece, and next the place from which a merge goes on there.
	end  int64
	next checkpoint
	// round is that of next. It is nil before the first.
	round *round
	// roundsMemory is that of the rounds that have entries.
	roundsMemory int64
	// checkpoints is how many entries have one within their round, and lastCheckpoint the position of the last of any kind.
	checkpoints    int
	lastCheckpoint int64
	spacing        int64
}

// An indexEntry describes a piece.
type indexEntry struct {
	pos   int64
	size  int
	sum   uint32
	round *round
	// from has the next offset of each log at the start of the piece. It may be nil, unless the piece is the first of its round.
	from *packed
}

// A round has the records from the ends of the round before it up to its own.
type round struct {
	from, ends *packed
	// start is the position of its text.
	start int64
}

func (r *round) memory() int64 { return roundBytes + r.ends.memory() }

// A checkpoint is a place in a round from which a merge can start: the next offset of each log, and the ends of the round.
type checkpoint struct{ from, ends offsets }

func (e *indexEntry) checkpoint() checkpoint {
	return checkpoint{e.from.unpack(), e.round.ends.unpack()}
}

func (e *indexEntry) beginsRound() bool { return e.pos == e.round.start }

// beginRound begins the round up to new ends. The last one must be complete.
func (x *index) beginRound(ends offsets) {
	var from *packed
	if x.round != nil && slices.Equal(x.next.from, x.next.ends) {
		from = x.round.ends
	} else {
		from = pack(x.next.from, nil)
	}
	x.round = &round{from: from, ends: pack(ends, from), start: x.end}
	x.next.ends = ends
}

// lowerEnds lets the current round end earlier.
func (x *index) lowerEnds(ends offsets) {
	x.next.ends = ends
	if x.round != nil {
		x.round.ends = pack(ends, x.round.from)
	}
}

// add appends a new piece, which may be empty.
func (x *index) add(p *piece) {
	from := x.next.from
	x.next.from = p.next
	p.next = nil // the cache doesn't count that memory
	if len(p.text) == 0 {
		return
	}
	e := indexEntry{pos: x.end, size: len(p.text), sum: checksum(p.text), round: x.round}
	switch {
	case e.beginsRound():
		e.from = x.round.from
		x.roundsMemory += x.round.memory()
		x.lastCheckpoint = e.pos
	case e.pos-x.lastCheckpoint >= max(x.spacing, leastSpacing):
		e.from = pack(from, nil)
		x.checkpoints++
		x.lastCheckpoint = e.pos
	}
	x.entries = append(x.entries, e)
	x.end += int64(e.size)
	if most := min(max(mostOffsets/len(x.next.ends), leastCheckpoints), mostCheckpoints); x.checkpoints > most {
		x.thinOut()
	}
}

// thinOut removes every other checkpoint within the rounds.
func (x *index) thinOut() {
	keeps := false
	for i := range x.entries {
		e := &x.entries[i]
		if e.from == nil || e.beginsRound() {
			continue
		}
		if !keeps {
			e.from = nil
			x.checkpoints--
		}
		keeps = !keeps
	}
	x.spacing = 2 * max(x.spacing, leastSpacing)
}

// limitRounds forgets the oldest rounds if all take more than some bytes.
func (x *index) limitRounds(most int64) {
	if x.roundsMemory <= most {
		return
	}
	left := x.roundsMemory
	for i, e := range x.entries {
		if !e.beginsRound() {
			continue
		}
		if left <= most*3/4 || e.round == x.round {
			x.forgetBefore(i)
			return
		}
		left -= e.round.memory()
	}
}

// forgetBefore removes the entries before one that begins a round, or all.
func (x *index) forgetBefore(first int) {
	for _, e := range x.entries[:first] {
		if e.beginsRound() {
			x.roundsMemory -= e.round.memory()
		} else if e.from != nil {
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
	for x.entries[i].from == nil {
		i--
	}
	return i
}

// restOfRound returns the entries from one up to the end of its round.
func (x *index) restOfRound(first int) []indexEntry {
	rest := x.entries[first:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].round != rest[0].round })]
}
