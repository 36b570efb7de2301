package keys

import (
	"fmt"

	"klogfs/logstore/layout"
	"klogfs/logstore/partitioner"
)

// A Topic has the indexes of all partitions of a topic, by number.
type Topic struct {
	Indexes     []*Index
	Partitioner partitioner.Partitioner
}

// A Place is where a record is, and its time.
type Place struct {
	Partition         int
	Offset, Timestamp int64
}

// NoKey returns the error for a key that has no value in a topic or a partition with a name.
func NoKey(key []byte, name string) error {
	return fmt.Errorf("key %.100q of %s: %w", key, name, layout.ErrNoRecord)
}

// Newest returns the place of the newest record of a key, and whether that has a value. Without a record, the offset is −1 in the
// partition to which the partitioner sends the key.
//
// If several partitions have the key, the rule is that of klogfs cat --latest: the latest timestamp wins, then that partition, and
// then the first one.
func (t Topic) Newest(key []byte) (_ Place, hasValue bool, _ error) {
	part, e, err := t.newest(t.Indexes[0].hash(key), t.home(key))
	return Place{part, e.offset(), e.timestamp}, e.hasValue(), err
}

func (t Topic) newest(hash uint64, home int) (part int, newest entry, _ error) {
	part = home
	for i, x := range t.Indexes {
		e, err := x.get(hash)
		if err != nil {
			return 0, entry{}, err
		}
		isNewer := newest.isFree() || e.timestamp > newest.timestamp || e.timestamp == newest.timestamp && i == home
		if !e.isFree() && isNewer {
			part, newest = i, e
		}
	}
	return part, newest, nil
}

// home returns the partition to which the partitioner sends a key.
func (t Topic) home(key []byte) int { return t.Partitioner.Partition(key, len(t.Indexes), 0) }

// owner returns the one partition that lists a key which has a value in partition part. It doesn't change if the key gets new values.
func (t Topic) owner(key []byte, hash uint64, part int) (int, error) {
	home := t.home(key)
	if home == part {
		return part, nil
	}
	if e, err := t.Indexes[home].get(hash); err != nil || e.hasValue() {
		return home, err
	}
	for i, x := range t.Indexes[:part] {
		if e, err := x.get(hash); err != nil || e.hasValue() {
			return i, err
		}
	}
	return part, nil
}

// hasValueAnywhere reports whether any partition has a value for a hash.
func (t Topic) hasValueAnywhere(hash uint64) (bool, error) {
	for _, x := range t.Indexes {
		if e, err := x.get(hash); err != nil || e.hasValue() {
			return err == nil, err
		}
	}
	return false, nil
}

// Status tells how much of a topic has been read to find its keys.
type Status struct {
	// Ready is set when the whole topic has been read once.
	Ready bool `json:"ready"`
	// Keys is the number of keys that were found.
	Keys int64 `json:"keys"`
	// Offsets of Total have been read.
	Offsets int64 `json:"offsets"`
	Total   int64 `json:"total"`
}
