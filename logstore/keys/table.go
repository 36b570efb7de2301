package keys

import (
	"errors"
	"iter"
)

// table maps the hashes of keys to their newest records. It is a hash table with linear probing, in memory or, if that would exceed
// the budget, in a temporary file. Except for collisions, the entries are in the order of their hashes, so a table grows in one pass.
// It is not safe for concurrent use.
type table struct {
	// budget never changes, so it needs no lock.
	budget *Budget
	content
}

type content struct {
	slots slots
	bits  int // there are 1<<bits slots
	// used counts the entries, and values those that aren't tombstones.
	used, values int
}

// An entry describes a record. The zero value is a free slot.
type entry struct {
	hash uint64
	// next is the offset plus 1. It is negative for a tombstone.
	next      int64
	timestamp int64
}

const entrySize = 24

func newEntry(hash uint64, offset, timestamp int64, hasValue bool) entry {
	if hasValue {
		return entry{hash, offset + 1, timestamp}
	}
	return entry{hash, -(offset + 1), timestamp}
}

func (e entry) isFree() bool   { return e.next == 0 }
func (e entry) hasValue() bool { return e.next > 0 }

// offset returns −1 for a free slot.
func (e entry) offset() int64 { return max(e.next, -e.next) - 1 }

// find returns the slot with a hash or, if there is none, the free slot for it.
func (t *table) find(hash uint64) (int, entry) {
	last := 1<<t.bits - 1
	for i := int(hash >> (64 - t.bits)); ; i = (i + 1) & last {
		if e := t.slots.get(i); e.isFree() || e.hash == hash {
			return i, e
		}
	}
}

// get returns the entry for a hash, or a free one.
func (t *table) get(hash uint64) (entry, error) {
	if t.slots == nil {
		return entry{}, nil
	}
	_, e := t.find(hash)
	return e, t.slots.err()
}

// put adds an entry, unless its key has a higher offset. If the table has to grow, it drops entries below the log start offset.
func (t *table) put(e entry, logStart int64) error {
	if t.slots == nil || t.used >= 1<<t.bits/4*3 {
		if err := t.grow(logStart); err != nil {
			return err
		}
	}
	t.set(e)
	return t.slots.err()
}

// set is like put, for a table that has room.
func (t *table) set(e entry) {
	i, old := t.find(e.hash)
	if old.offset() > e.offset() {
		return
	}
	t.slots.set(i, e)
	if old.isFree() {
		t.used++
	}
	if old.hasValue() {
		t.values--
	}
	if e.hasValue() {
		t.values++
	}
}

// grow replaces the table. The new one has twice the size, unless half of the entries are below the log start offset.
func (t *table) grow(logStart int64) error {
	const least = 6
	kept := 0
	for e := range t.all() {
		if e.offset() >= logStart {
			kept++
		}
	}
	grown := table{t.budget, content{bits: max(t.bits, least)}}
	if kept > t.used/2 {
		grown.bits++
	}
	var err error
	if grown.slots, err = t.budget.slots(1 << grown.bits); err != nil {
		return err
	}
	for e := range t.all() {
		if e.offset() >= logStart {
			grown.set(e)
		}
	}
	err = errors.Join(t.err(), grown.err())
	t.close()
	t.content = grown.content
	return err
}

// all yields the entries. The caller must check err afterwards.
func (t *table) all() iter.Seq[entry] {
	return func(yield func(entry) bool) {
		for i := 0; t.slots != nil && i < 1<<t.bits; i++ {
			if e := t.slots.get(i); !e.isFree() && !yield(e) {
				return
			}
		}
	}
}

// err returns an error if the file couldn't be read or written, so that entries may be wrong.
func (t *table) err() error {
	if t.slots == nil {
		return nil
	}
	return t.slots.err()
}

// close releases the memory or the file. The table is empty afterwards.
func (t *table) close() {
	if t.slots != nil {
		t.slots.close()
	}
	t.content = content{}
}
