package keys

import (
	"bytes"
	"cmp"
	"context"
	"sort"

	"klogfs/batch"
)

// List iterates over the keys whose newest record is not a tombstone, in the order of these records, one partition after the other.
// Keys that exist all the time are listed once, even if they get new records meanwhile, unless the cleaner removes all their older
// ones before the list gets there. It is not safe for concurrent use.
type List struct {
	topic Topic
	// firsts has the offset at which each partition is listed from.
	firsts []int64
	// contested has the hashes of the keys with a tombstone in one partition, and a value in another.
	contested map[uint64]bool

	part   int // the current partition
	cursor Cursor
	// upcoming has the cursors of the next partitions, which a cluster fetches meanwhile.
	upcoming []Cursor
	// listed has the partitions up to the last one that was started.
	listed []listedPartition

	key   listedKey   // the current key
	found []listedKey // the next keys of the current batch

	// The keys of the current batch that have not been looked up yet, and their bytes.
	read      []listedKey
	readBytes []byte
}

// listedPartition is the state of a partition in a List.
type listedPartition struct {
	// start is the position in the list where the partition begins. The partition is listed up to
	// the offset end.
	start, end int64
	// moved has the hashes of keys whose newest record is now beyond end. They are listed at their
	// first older record, whose offset is the value.
	moved map[uint64]int64
}

// listedKey is a key and the offset of the record at which it is listed.
type listedKey struct {
	key    []byte
	offset int64
}

// List starts a list of all keys. The indexes must be up to date.
func (t Topic) List() (*List, error) {
	l := &List{topic: t, part: -1, contested: map[uint64]bool{}}
	for _, x := range t.Indexes {
		first, tombstones, err := x.survey()
		if err != nil {
			return nil, err
		}
		l.firsts = append(l.firsts, first)
		for _, hash := range tombstones {
			isContested, err := t.hasValueAnywhere(hash)
			if err != nil {
				return nil, err
			}
			if isContested {
				l.contested[hash] = true
			}
		}
	}
	return l, nil
}

// Close releases the files of the list.
func (l *List) Close() {
	l.closeCursor()
	for _, c := range l.upcoming {
		c.Close()
	}
	l.upcoming = nil
}

func (l *List) closeCursor() {
	if l.cursor != nil {
		l.cursor.Close()
		l.cursor = nil
	}
}

// Key returns the current key.
func (l *List) Key() []byte { return l.key.key }

// Position returns the position after the current key, for Resume. It is above 0.
func (l *List) Position() int64 { return l.listed[l.part].start + l.key.offset + 1 }

// Resume moves to a position that Position has returned. Next then moves to the key after it.
func (l *List) Resume(position int64) {
	l.Close()
	l.found = nil
	l.part = sort.Search(len(l.listed), func(i int) bool { return l.listed[i].start >= position }) - 1
	if l.part >= 0 {
		l.cursor = l.newCursor(l.part, position-l.listed[l.part].start)
	}
}

func (l *List) newCursor(part int, offset int64) Cursor {
	return l.topic.Indexes[part].log.NewCursor(offset, l.listed[part].end)
}

// Next moves to the next key. It returns false at the end. After context.Canceled, it can be called again.
func (l *List) Next(ctx context.Context) (bool, error) {
	for len(l.found) == 0 {
		if l.cursor == nil {
			if isStarted, err := l.nextPartition(); !isStarted {
				return false, err
			}
		}
		more, err := l.cursor.Next(ctx, l.addKey)
		if err = cmp.Or(l.lookUpRead(), err); err != nil {
			return false, err
		}
		if !more {
			l.closeCursor()
		}
	}
	l.key = l.found[0]
	l.found = l.found[1:]
	return true, nil
}

// nextPartition moves to the next partition, and reports whether there is one.
func (l *List) nextPartition() (bool, error) {
	const ahead = 8
	for next := l.part + 1 + len(l.upcoming); next < len(l.topic.Indexes) && len(l.upcoming) < ahead; next++ {
		if err := l.begin(next); err != nil {
			return false, err
		}
		l.upcoming = append(l.upcoming, l.newCursor(next, l.firsts[next]))
	}
	if len(l.upcoming) == 0 {
		return false, nil
	}
	l.part++
	l.cursor = l.upcoming[0]
	l.upcoming = l.upcoming[1:]
	return true, nil
}

// begin sets the end of the partition after the listed ones. An earlier one keeps its end.
func (l *List) begin(part int) error {
	if part < len(l.listed) {
		return nil
	}
	end, err := l.topic.Indexes[part].log.IndexedEnd()
	if err != nil {
		return err
	}
	begun := listedPartition{end: end, moved: map[uint64]int64{}}
	if part > 0 {
		begun.start = l.listed[part-1].start + l.listed[part-1].end
	}
	l.listed = append(l.listed, begun)
	return nil
}

// addKey remembers the key of a record. It can't look up the key yet, because the index may be
// waiting for the memory that the batch occupies.
func (l *List) addKey(r *batch.Record) {
	if r.Key != nil {
		start := len(l.readBytes)
		l.readBytes = append(l.readBytes, r.Key...)
		l.read = append(l.read, listedKey{l.readBytes[start:], r.Offset})
	}
}

// lookUpRead looks up the keys that addKey has remembered.
func (l *List) lookUpRead() error {
	defer func() { l.read, l.readBytes = l.read[:0], l.readBytes[:0] }()
	for _, k := range l.read {
		isListed, err := l.isListed(k)
		if err != nil {
			return err
		}
		if isListed {
			l.found = append(l.found, listedKey{bytes.Clone(k.key), k.offset})
		}
	}
	return nil
}

// isListed reports whether a key has to be listed at this record.
func (l *List) isListed(k listedKey) (bool, error) {
	x, part := l.topic.Indexes[l.part], &l.listed[l.part]
	hash := x.hash(k.key)
	newest, err := x.get(hash)
	switch {
	case err != nil, !newest.hasValue():
		return false, err
	case newest.offset() >= part.end:
		if at, ok := part.moved[hash]; ok && at != k.offset {
			return false, nil
		}
		part.moved[hash] = k.offset
	case newest.offset() != k.offset:
		return false, nil
	}
	if l.contested[hash] {
		if _, hasValue, err := l.topic.Newest(k.key); !hasValue {
			return false, err
		}
	}
	owner, err := l.topic.owner(k.key, hash, l.part)
	return owner == l.part, err
}
