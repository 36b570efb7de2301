package referee

import (
	"fmt"
	"math"
	"slices"
)

// A tick is the number of a step in a history. The player gives each tick a time of its own.
type tick int

const never tick = math.MaxInt

// A transaction's outcome is planned when it begins.
type transaction struct {
	aborts bool
	end    tick
	logs   []*log
}

// An entry is what an offset has: a record, or the marker of a transaction.
type entry struct {
	key, value *string
	time       tick
	marker     bool
	txn        *transaction
}

// A log has all that was ever appended to a partition, by offset.
type log struct {
	*topic
	partition int32
	entries   []entry
	start     int64
	// commits has the offset of each of the groups.
	commits [len(groups)]int64
	// losesTombstones is set if a cleaner removes tombstones and markers after some seconds, not after a day.
	losesTombstones bool
	// now is when this copy of the log was taken.
	now tick
}

func (l *log) String() string { return fmt.Sprintf("%s-%d", l.name, l.partition) }

func (l *log) end() int64 { return int64(len(l.entries)) }

func (l *log) isOpen(e entry) bool { return e.txn != nil && e.txn.end >= l.now }

func (l *log) isAborted(e entry) bool { return e.txn != nil && e.txn.aborts && !l.isOpen(e) }

func (l *log) isCommitted(e entry) bool { return !e.marker && !l.isOpen(e) && !l.isAborted(e) }

// stable returns the last stable offset.
func (l *log) stable() int64 {
	if first := slices.IndexFunc(l.entries, l.isOpen); first >= 0 {
		return max(int64(first), l.start)
	}
	return l.end()
}

// removable reports for each offset whether a cleaner may have removed it.
func (l *log) removable() []bool {
	removable := make([]bool, l.end())
	if !l.compacted {
		return removable
	}
	replaced := map[string]bool{}
	for offset, e := range slices.Backward(l.entries[:l.stable()]) {
		removable[offset] = !l.isCommitted(e) || replaced[*e.key] || l.losesTombstones && e.value == nil
		if l.isCommitted(e) {
			replaced[*e.key] = true
		}
	}
	return removable
}

// newestOfKey returns the last stable record with the key of a committed record in a compacted log. For others, it returns -1.
func (l *log) newestOfKey(offset int64) int64 {
	if !l.compacted || !l.isCommitted(l.entries[offset]) {
		return -1
	}
	for newest, e := range slices.Backward(l.entries[:l.stable()]) {
		if l.isCommitted(e) && *e.key == *l.entries[offset].key {
			return int64(newest)
		}
	}
	return -1
}
