package search

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"klogfs/internal/base/recycle"
)

// DefaultMemory is the default of Options.Memory.
const DefaultMemory = 256 << 20

// A Budget is the memory of all merges that run at a time. It limits the lines that were formatted but not printed yet.
//
// A merge needs the next timestamp of each partition, but a batch can be large, and there can be thousands of
// partitions. So a job that finds no memory stops, and keeps only the timestamp of its next record. It saves the rest
// of its batch in a temporary file, or else the batch is read again when it is the turn of that record.
//
// Half of the memory is for all jobs. Of the other half, each partition has an equal share for the job whose lines
// come next.
type Budget struct {
	half int64
	// allAhead is how far all partitions together are read ahead of the output, in bytes of lines. More would only cost time.
	allAhead int64
	// These are the sums for the merges that run.
	used, merges, partitions atomic.Int64
}

// NewBudget returns a budget of some bytes. One line may exceed them.
func NewBudget(bytes int64) *Budget {
	const aheadPerCore = 8 << 20
	return &Budget{half: bytes / 2, allAhead: min(aheadPerCore*int64(runtime.GOMAXPROCS(0)), bytes/4)}
}

// Merges returns how many merges run.
func (b *Budget) Merges() int64 { return b.merges.Load() }

// memory is what one merge has of a Budget.
type memory struct {
	*Budget
	streams int64
	// These are how many bytes of lines, and how many runs, the last job has found in each KiB.
	textPerKiB, runsPerKiB atomic.Int64
	spill                  spill
}

// join returns the memory for a merge of some partitions, which must call leave when it has freed its jobs.
func (b *Budget) join(partitions int) *memory {
	m := &memory{Budget: b, streams: int64(partitions)}
	b.merges.Add(1)
	b.partitions.Add(m.streams)
	return m
}

func (m *memory) leave() {
	m.spill.close()
	m.partitions.Add(-m.streams)
	m.merges.Add(-1)
}

// share and ahead are for one partition.
func (m *memory) share() int64 { return m.half / m.partitions.Load() }
func (m *memory) ahead() int64 { return m.allAhead / m.partitions.Load() }

// take reports whether n bytes are left for all jobs, and takes them if so.
func (m *memory) take(n int64) bool {
	if m.used.Add(n) <= m.half {
		return true
	}
	m.used.Add(-n)
	return false
}

// newText returns a buffer for the lines of some bytes of a log.
func (m *memory) newText(bytes int64) []byte {
	expected := (bytes >> 10) * m.textPerKiB.Load()
	return recycle.Get(int(min(expected+expected/4, 2*mostText)))[:0]
}

// runLists has the lists in which the runs of jobs grow. If all timestamps differ, each record has a run.
var runLists = sync.Pool{New: func() any { return new([]run) }}

// newRuns returns a list for the runs of some bytes of a log.
func (m *memory) newRuns(bytes int64) []run {
	expected := (bytes >> 10) * m.runsPerKiB.Load()
	list := (*runLists.Get().(*[]run))[:0]
	return slices.Grow(list, int(min(expected+expected/4, mostText/int64(runSize))))
}

func freeRuns(runs []run) {
	if cap(runs) > 0 {
		runLists.Put(&runs)
	}
}

// shrinkRuns returns runs in a list that isn't much too large.
func shrinkRuns(runs []run) []run {
	if len(runs) >= cap(runs)/2 {
		return runs
	}
	defer freeRuns(runs)
	return append([]run(nil), runs...)
}

// shrink returns a text in a buffer that isn't much too large. With few partitions, some waste is cheaper than a copy.
func (m *memory) shrink(b []byte) []byte {
	if len(b) >= cap(b)/2 || len(b) >= cap(b)/8 && int64(cap(b)) <= m.ahead()/4 {
		return b
	}
	defer recycle.Put(b)
	return recycle.Clone(b)
}
