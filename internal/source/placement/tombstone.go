package placement

import (
	"bytes"
	"fmt"
	"time"

	"klogfs/internal/schema"
	"klogfs/internal/source/recent"
)

// checkTombstone returns ErrMissesKey unless the topic's newest keys are where the default partitioner puts them.
func (r *Router) checkTombstone(partitions int) error {
	if r.tombstoneChecked.Load() {
		return r.refusal
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tombstoneChecked.Load() {
		return r.refusal
	}
	found, err := r.judgeAgain(partitions)
	switch {
	case found.misplaced > 0:
		r.refusal = fmt.Errorf("%w: %s", ErrMissesKey, found.explain(&r.opts))
	case err != nil && found.keys == 0: // the next write tries again
		return fmt.Errorf("%w: can't read the newest records of %s to check the partitioner: %s; try again, or %s %s",
			ErrMissesKey, r.opts.Topic, err.Error(), r.opts.Advice.Partitioner, r.opts.Partitioner)
	case found.keys > 0:
		r.checkOldest(partitions)
	}
	r.tombstoneChecked.Store(true)
	return r.refusal
}

// judgeAgain doesn't go by what a mount remembers, which may be from before another client wrote the keys.
func (r *Router) judgeAgain(partitions int) (verdict, error) {
	if r.found.misplaced > 0 {
		return r.found, nil
	}
	records, err := r.opts.Recent(r.begun)
	return judge(records, r.opts.Partitioner, partitions), err
}

// checkOldest warns if another family of clients wrote the oldest keys. The newest ones may be klogfs's own, from an earlier run.
func (r *Router) checkOldest(partitions int) {
	const enough = 8
	old := judge(r.opts.Oldest(), r.opts.Partitioner, partitions)
	if old.misplaced < enough || old.fitting == nil {
		return
	}
	other := families[old.fitting[0]]
	r.opts.Warn("a tombstone may miss an old key", fmt.Sprintf("the newest keys of %s are where %s puts them, but the oldest fit %s, the default of %s; "+
		"klogfs cat --latest names the keys that stay; to erase those too, %s %[3]s",
		r.opts.Topic, r.opts.Partitioner, other.name, other.clients, r.opts.Advice.Partitioner))
}

// checkKeySchema warns if the first tombstone's key lacks the schema ID that all of the topic's newest keys begin with. Compaction
// compares the bytes of keys, so the partition doesn't matter then.
func (r *Router) checkKeySchema(key []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.schemaChecked.Load() {
		return
	}
	defer r.schemaChecked.Store(true)
	records, _ := r.opts.Recent(time.Time{}) // a warning isn't worth a failure
	theirs := commonID(witnesses(records))
	ours := idOf(key)
	const longSize = 8 // large numbers only seem to have IDs
	if theirs == nil || bytes.Equal(theirs, ours) || len(key) == longSize && key[0] == 0 {
		return
	}
	has := "none"
	if ours != nil {
		has = "the ID " + ours.Parse().String()
	}
	r.opts.Warn("a tombstone may erase nothing", fmt.Sprintf("the newest keys of %s have the schema ID %s, but this key has %s, and so other bytes; "+
		"encode it with klogfs produce --format decoded --key-schema %[2]s", r.opts.Topic, theirs.Parse(), has))
}

// commonID returns the schema ID that the keys of all records begin with, or nil.
func commonID(keys []recent.Record) (id schema.WireID) {
	for i, r := range keys {
		if i > 0 && !bytes.Equal(id, idOf(r.Key)) {
			return nil
		}
		id = idOf(r.Key)
	}
	return id
}

func idOf(key []byte) schema.WireID { return schema.SplitWith(key, nil, new(schema.Payload)) }
