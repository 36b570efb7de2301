package remote

import (
	"cmp"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// cursor is a place in a text.
type cursor struct {
	pos int64
	// offset is the next record, and partial is how many bytes of its line come before pos.
	offset, partial int64
}

// indexKey identifies the index of a text.
type indexKey struct {
	partition uint32
	format    format.Formatter
	only      view.Selection
}

// index knows the offsets at some positions of a text. It grows while the text is read or measured.
type index struct {
	p      *Partition
	format format.Formatter
	only   view.Selection
	// first is the offset where the text begins.
	first int64
	// These tell when the index was begun.
	begun   time.Time
	history *partition.Truncation
	logEnd  int64
	// numbering is the last result of Numbering while the log had not been truncated since.
	numbering atomic.Pointer[uint64]
	// assumesNoAborted is set if that was the numbering of a text with all records.
	assumesNoAborted atomic.Bool

	mu    sync.Mutex
	marks []cursor
	// end is the end of what is measured.
	end cursor
	// truncation is the last one that was applied.
	truncation *partition.Truncation
	samples    samples
	// damaged has the places of the damaged batches that were skipped, by position.
	damaged map[int64]cursor
	count   recordCount
}

func (p *Partition) newIndex(f format.Formatter, only view.Selection, first int64) *index {
	start, log := cursor{offset: first}, p.state()
	return &index{
		p: p, format: f, only: only, first: first, begun: time.Now(), history: log.truncation, logEnd: log.end,
		marks: []cursor{start}, end: start, truncation: log.truncation, damaged: map[int64]cursor{}, count: recordCount{next: first},
	}
}

// lock locks mu, and applies truncations of the log. The text that was measured keeps its positions, and the records
// that replace it come after it.
func (x *index) lock() {
	x.mu.Lock()
	var end int64
	if end, x.truncation = x.truncation.After(x.end.offset); end == x.end.offset {
		return
	}
	x.end = cursor{pos: x.end.pos, offset: max(end, x.only.From)}
	for len(x.marks) > 1 && x.marks[len(x.marks)-1].offset > end {
		x.marks = x.marks[:len(x.marks)-1]
	}
	x.marks = append(x.marks, x.end)
}

// measured returns the end of what is measured, and the last truncation that applies to it.
func (x *index) measured() (cursor, *partition.Truncation) {
	x.lock()
	defer x.mu.Unlock()
	return x.end, x.truncation
}

// search is like measured, for the last known place at or before a position.
func (x *index) search(pos int64) (cursor, *partition.Truncation) {
	x.lock()
	defer x.mu.Unlock()
	if at, ok := x.damaged[pos]; ok { // a later place has the same position, because damage takes no room
		return at, x.truncation
	}
	if pos >= x.end.pos {
		return x.end, x.truncation
	}
	return x.marks[sort.Search(len(x.marks), func(i int) bool { return x.marks[i].pos > pos })-1], x.truncation
}

// extend notes how far a stream has come. If it is behind in positions, records were deleted after they were measured.
func (x *index) extend(at cursor, truncation *partition.Truncation) {
	x.lock()
	defer x.mu.Unlock()
	if truncation != x.truncation || cmp.Or(cmp.Compare(at.offset, x.end.offset), cmp.Compare(at.partial, x.end.partial)) <= 0 {
		return
	}
	at.pos = max(at.pos, x.end.pos)
	x.end = at
	// The distance grows with the text, so that a terabyte needs a megabyte of marks.
	const leastDistance, share = 64 << 10, 4096
	if at.pos-x.marks[len(x.marks)-1].pos >= max(leastDistance, at.pos/share) {
		x.marks = append(x.marks, at)
	}
}

// addDamage adds the place of a damaged batch, unless one comes right before it.
func (x *index) addDamage(at cursor) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if _, ok := x.damaged[at.pos]; !ok {
		x.damaged[at.pos] = at
	}
}

func (x *index) hasDamage() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.damaged) > 0
}

// memory returns about how many bytes the index takes.
func (x *index) memory() int64 {
	const fixed, perMark = 512, 24
	x.mu.Lock()
	defer x.mu.Unlock()
	return fixed + perMark*int64(cap(x.marks))
}
