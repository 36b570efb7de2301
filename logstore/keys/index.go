package keys

import (
	"context"
	"fmt"
	"hash/maphash"
	"math"
	"sync/atomic"
	"syscall"

	"klogfs/batch"
	"klogfs/logstore/locks"
)

// An Index has the offset and the timestamp of the newest record of each key of a partition. Compaction doesn't change offsets, so the
// index stays valid. Like the cleaner, it identifies a key by a hash, which has 64 bits here. If two keys ever had the same hash, the
// older one would not be found.
//
// It keeps tombstones, because they also hide the key's older values in other partitions. It is safe for concurrent use.
type Index struct {
	log Log
	// values is how many keys have a value.
	values atomic.Int64

	mu       locks.Mutex[locks.KeyIndexMu]
	table    table
	isClosed bool
}

// A Log is the partition of an Index.
type Log interface {
	LogStartOffset() int64
	// IndexedEnd returns the offset up to which the index has the records. It may add new ones first.
	IndexedEnd() (int64, error)
	NewCursor(from, to int64) Cursor
}

// A Cursor reads at least those records that an Index has got.
type Cursor interface {
	// Next calls visit with the next few records, and returns false at the end. After context.Canceled, it can be called again.
	// visit must not lock anything.
	Next(ctx context.Context, visit func(*batch.Record)) (bool, error)
	Close()
}

var errClosed = fmt.Errorf("the index of the keys was dropped meanwhile: try again: %w", syscall.ESTALE)

// NewIndex returns an empty index.
func NewIndex(log Log, budget *Budget) *Index { return &Index{log: log, table: table{budget: budget}} }

// Close releases the memory. Later calls fail.
func (x *Index) Close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.clear()
	x.isClosed = true
}

// clear removes all keys. The caller must hold mu.
func (x *Index) clear() {
	x.table.close()
	x.values.Store(0)
}

// Add adds the records of a batch from one offset up to another. Batches may come in any order, and more than once.
func (x *Index) Add(recs *batch.Records, from, to int64) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	var r batch.Record
	start := x.log.LogStartOffset()
	for more := recs.Find(from, &r); more && r.Offset < to; more = recs.Next(&r) {
		if err := x.add(&r, start); err != nil {
			return err
		}
	}
	x.values.Store(int64(x.table.values))
	return nil
}

// add adds one record. The caller must hold mu.
func (x *Index) add(r *batch.Record, logStart int64) error {
	if r.Key == nil {
		return nil
	}
	return x.table.put(newEntry(x.hash(r.Key), r.Offset, r.Timestamp, r.Value != nil), logStart)
}

// Merge adds all records of another index with the same budget, which nobody else uses.
func (x *Index) Merge(other *Index) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	start := x.log.LogStartOffset()
	for e := range other.table.all() {
		if err := x.table.put(e, start); err != nil {
			return err
		}
	}
	x.values.Store(int64(x.table.values))
	return other.table.err()
}

// Forget notes that the log no longer has the record of a key at an offset.
func (x *Index) Forget(key []byte, offset int64) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.isClosed {
		return errClosed
	}
	err := x.table.put(newEntry(x.hash(key), offset, math.MinInt64, false), x.log.LogStartOffset()) // so it hides nothing
	x.values.Store(int64(x.table.values))
	return err
}

// Values returns how many keys have a value.
func (x *Index) Values() int64 { return x.values.Load() }

// HasValue reports whether the newest record of a key in this partition has one.
func (x *Index) HasValue(key []byte) (bool, error) {
	e, err := x.get(x.hash(key))
	return e.hasValue(), err
}

func (x *Index) hash(key []byte) uint64 { return maphash.Bytes(x.table.budget.seed, key) }

// get returns the entry for a hash. It returns a free entry if the hash is unknown, or if its record is below the log start offset.
func (x *Index) get(hash uint64) (entry, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.isClosed {
		return entry{}, errClosed
	}
	e, err := x.table.get(hash)
	if e.isFree() || e.offset() < x.log.LogStartOffset() {
		return entry{}, err
	}
	return e, err
}

// survey returns the lowest offset with the value of a key, or math.MaxInt64, and the hashes of the tombstones.
func (x *Index) survey() (first int64, tombstones []uint64, _ error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.isClosed {
		return 0, nil, errClosed
	}
	first = math.MaxInt64
	for e := range x.table.all() {
		if e.hasValue() {
			first = min(first, e.offset())
		} else {
			tombstones = append(tombstones, e.hash)
		}
	}
	return first, tombstones, x.table.err()
}
