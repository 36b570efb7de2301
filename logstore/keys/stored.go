package keys

import (
	"context"

	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// Stored has the followers of all partitions of a topic on a disk, by number.
type Stored []*Follower

func (t Stored) topic() Topic {
	topic := Topic{Partitioner: t[0].log.Env.Config.Load().Partitioner}
	for _, f := range t {
		topic.Indexes = append(topic.Indexes, f.Index)
	}
	return topic
}

// Await waits until the whole topic has been read once.
func (t Stored) Await(ctx context.Context) error {
	for _, f := range t {
		select {
		case <-f.ready:
		case <-f.log.Shared.Done:
			return layout.ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Find returns the newest record of a key and the number of its partition, as Topic.Newest chooses it. It returns ErrNoRecord if the
// key has no records, or if the newest one is a tombstone.
func (t Stored) Find(key []byte) (int, record.Location, error) {
	topic := t.topic()
	home := topic.home(key)
	if err := t.catchUp(key, home); err != nil {
		return home, record.Location{}, err
	}
	at, hasValue, err := topic.Newest(key)
	f := t[at.Partition]
	if err == nil {
		err = f.damageAfter(at.Offset)
	}
	if err == nil && !hasValue {
		err = NoKey(key, f.log.Name())
	}
	if err != nil {
		return at.Partition, record.Location{}, err
	}
	l, err := f.locate(key, at.Offset)
	return at.Partition, l, err
}

// catchUp reads the new records. If the key is in its home partition, it takes no close look at the others, and goes by their older
// records if the new ones can't be read. So a damaged partition doesn't fail the keys of the others.
func (t Stored) catchUp(key []byte, home int) error {
	if err := t[home].CatchUp(); err != nil {
		return err
	}
	isAtHome, err := t[home].HasValue(key)
	for i, f := range t {
		switch {
		case err != nil, i == home:
		case !isAtHome:
			err = f.CatchUp()
		case f.next.Load() < f.log.EndOffset():
			_, _ = f.IndexedEnd() // Follow logs the error
		}
	}
	return err
}

// List starts a list of all keys.
func (t Stored) List() (*List, error) {
	for _, f := range t { // a key may be in several partitions, so all indexes must be up to date
		if err := f.CatchUp(); err != nil {
			return nil, err
		}
	}
	return t.topic().List()
}

// Status returns how much of the topic has been read.
func (t Stored) Status() *Status {
	st := &Status{Ready: true}
	for _, f := range t {
		select {
		case <-f.ready:
		default:
			st.Ready = false
		}
		start := f.log.LogStartOffset()
		st.Keys += f.Values()
		st.Offsets += max(f.next.Load()-start, 0)
		st.Total += f.log.EndOffset() - start
	}
	return st
}
