package keys

import (
	"context"
	"errors"
	"slices"

	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// Topic has the indexes of all partitions of a topic, by number.
type Topic []*Index

// Await waits until the whole topic has been read once.
func (t Topic) Await(ctx context.Context) error {
	for _, x := range t {
		select {
		case <-x.ready:
		case <-x.log.Shared.Done:
			return layout.ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Find returns the newest record of a key and the number of its partition. It first looks in the
// partition to which the partitioner sends the key, and then in the others. It returns ErrNoRecord
// if the key has no records, or if the newest one is a tombstone.
func (t Topic) Find(key []byte) (int, record.Location, error) {
	home := t.home(key)
	at := home
	l, err := t[home].Find(key)
	for i := 0; i < len(t) && errors.Is(err, layout.ErrNoRecord); i++ {
		if i != home {
			at = i
			l, err = t[i].Find(key)
		}
	}
	return at, l, err
}

// PartitionsWithKey returns the numbers of the partitions in which a key has a value, if there are several. It may miss
// a value that was just appended, because it reads no log for a key that one index alone has.
func (t Topic) PartitionsWithKey(key []byte) (numbers []int) {
	for i, x := range t {
		offset, err := x.offsetOf(key)
		if err == nil && offset >= 0 {
			numbers = append(numbers, i)
		}
	}
	if len(numbers) > 1 {
		numbers = slices.DeleteFunc(numbers, func(i int) bool {
			_, err := t[i].Find(key)
			return err != nil
		})
	}
	if len(numbers) < 2 {
		return nil
	}
	return numbers
}

// home returns the partition to which the partitioner sends a key.
func (t Topic) home(key []byte) int {
	return t[0].log.Env.Config.Load().Partitioner.Partition(key, len(t), 0)
}

// owner returns the partition in which Find finds a key that partition part has.
func (t Topic) owner(key []byte, part int) (int, error) {
	home := t.home(key)
	if home == part {
		return part, nil
	}
	if offset, err := t[home].offsetOf(key); err != nil || offset >= 0 {
		return home, err
	}
	for i, x := range t[:part] {
		if offset, err := x.offsetOf(key); err != nil || offset >= 0 {
			return i, err
		}
	}
	return part, nil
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

// Status returns how much of the topic has been read.
func (t Topic) Status() *Status {
	st := &Status{Ready: true}
	for _, x := range t {
		select {
		case <-x.ready:
		default:
			st.Ready = false
		}
		start := x.log.LogStartOffset()
		st.Keys += x.count.Load()
		st.Offsets += max(x.next.Load()-start, 0)
		st.Total += x.log.EndOffset() - start
	}
	return st
}
