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
	if err := t.catchUp(); err != nil {
		return 0, record.Location{}, err
	}
	at, hasValue, err := t.Newest(key)
	f := t[at.Partition]
	if err == nil {
		err = t.checkDamage(at)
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

// checkDamage returns an error if a damaged batch may have a newer record of a key than the newest one that is known. The key may
// have moved to any partition, and only offsets in the same partition prove that the damage is older.
func (t Stored) checkDamage(newest Place) error {
	for i, f := range t {
		offset := int64(-1)
		if i == newest.Partition {
			offset = newest.Offset
		}
		if err := f.damageAfter(offset); err != nil {
			return err
		}
	}
	return nil
}

// catchUp reads the new records of all partitions, because any of them may have a key.
func (t Stored) catchUp() error {
	for _, f := range t {
		if err := f.CatchUp(); err != nil {
			return err
		}
	}
	return nil
}

// List starts a list of all keys.
func (t Stored) List() (*List, error) {
	if err := t.catchUp(); err != nil {
		return nil, err
	}
	return t.topic().List()
}

// Newest is like that of a Topic. It reads no new records.
func (t Stored) Newest(key []byte) (_ Place, hasValue bool, _ error) { return t.topic().Newest(key) }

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
