package keys

import (
	"context"
	"errors"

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

// Find returns the newest record of a key and the number of its partition. If several partitions have a value, the latest
// timestamp wins, and then the partition to which the partitioner sends the key. It returns ErrNoRecord if the key has no records,
// or if the newest one is a tombstone.
func (t Topic) Find(key []byte) (int, record.Location, error) {
	home := t.home(key)
	at := home
	newest, err := t[home].Find(key)
	for i, x := range t {
		isMissing := errors.Is(err, layout.ErrNoRecord)
		if err != nil && !isMissing {
			break
		}
		if i == home || err == nil && !x.mayHave(key) {
			continue
		}
		other, cause := x.Find(key)
		if errors.Is(cause, layout.ErrNoRecord) {
			continue
		}
		if isMissing || cause != nil || other.Timestamp > newest.Timestamp {
			at = i
			newest, err = other, cause
		}
	}
	return at, newest, err
}

// home returns the partition to which the partitioner sends a key.
func (t Topic) home(key []byte) int {
	return t[0].log.Env.Config.Load().Partitioner.Partition(key, len(t), 0)
}

// owner returns the one partition that lists a key which partition part has.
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
