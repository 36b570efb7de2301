package journal

import (
	"cmp"
	"maps"
	"slices"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/grouplog"
)

// An entry is what the journal knows of a group. It is guarded by the lock of its shard.
type entry struct {
	group string
	// stored has the keys that have a value in the log.
	stored map[string]bool
	// unwritten has the newest record of each key that differs from the log. added counts the records, for their order.
	unwritten map[string]numbered
	added     int64
	// remains is nil unless the group is retired.
	remains []coordinator.Record
	// discarded has the remains of a group without commits, until its tombstones are written.
	discarded []coordinator.Record
	// share is set for a share group that came from a broker. Other records with its name would destroy it.
	share bool
}

type numbered struct {
	coordinator.Record
	number int64
}

// add adds records to those that must be written.
func (e *entry) add(records []coordinator.Record) {
	if e.unwritten == nil {
		e.unwritten = map[string]numbered{}
	}
	for _, r := range records {
		e.added++
		if r.Value == nil && !e.stored[string(r.Key)] { // so members that come and go on a full disk leave nothing
			delete(e.unwritten, string(r.Key))
		} else {
			e.unwritten[string(r.Key)] = numbered{r, e.added}
		}
	}
}

// clear deletes all records of the group.
func (e *entry) clear() {
	keys := make([][]byte, 0, len(e.stored))
	for key := range e.stored {
		keys = append(keys, []byte(key))
	}
	e.unwritten = nil
	e.remains = nil
	e.discarded = nil
	e.add(grouplog.Tombstones(keys))
}

// retire replaces all records of the group with remains.
func (e *entry) retire(remains []coordinator.Record) {
	e.clear()
	e.add(remains)
	e.remains = remains
}

// discard is like retire, for a group without commits, which leaves nothing.
func (e *entry) discard(remains []coordinator.Record) {
	e.clear()
	e.discarded = remains
}

// pending returns the unwritten records in their order.
func (e *entry) pending() []coordinator.Record {
	inOrder := slices.SortedFunc(maps.Values(e.unwritten), func(a, b numbered) int { return cmp.Compare(a.number, b.number) })
	records := make([]coordinator.Record, len(inOrder))
	for i, r := range inOrder {
		records[i] = r.Record
	}
	return records
}

// noteStored notes that records are in the log, and that no others wait.
func (e *entry) noteStored(records []coordinator.Record) {
	if e.stored == nil {
		e.stored = map[string]bool{}
	}
	for _, r := range records {
		if r.Value == nil {
			delete(e.stored, string(r.Key))
		} else {
			e.stored[string(r.Key)] = true
		}
	}
	e.unwritten = nil
}
