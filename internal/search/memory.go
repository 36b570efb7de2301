package search

import (
	"runtime"
	"sync"
	"sync/atomic"

	"klogfs/internal/base/recycle"
)

// DefaultMemory is the default of Options.Memory.
const DefaultMemory = 256 << 20

// memory limits the lines that were formatted but not printed yet.
//
// A merge needs the next timestamp of each partition, but a batch can be large, and there can be thousands of
// partitions. So a job that finds no memory stops, and keeps only the timestamp of its next record. It saves the rest
// of its batch in a temporary file, or else the batch is read again when it is the turn of that record.
//
// Half of the memory is for all jobs. Of the other half, each partition has an equal share for the job whose lines
// come next.
type memory struct {
	half, share int64
	// ahead is how far each partition is read ahead of the output, in bytes of lines. More would only cost time.
	ahead int64
	used  atomic.Int64
	// textPerKiB is how many bytes of lines the last job has found in each KiB.
	textPerKiB atomic.Int64
	spill      spill
}

func newMemory(limit int64, partitions int) *memory {
	const aheadPerCore = 8 << 20
	half, n := limit/2, int64(partitions)
	return &memory{half: half, share: half / n, ahead: min(aheadPerCore*int64(runtime.GOMAXPROCS(0)), half/2) / n}
}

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
	return recycle.Get(int(min(expected+expected/8, 2*mostText)))[:0]
}

// runLists has the lists in which the runs of jobs grow. If all timestamps differ, each record has a run.
var runLists = sync.Pool{New: func() any { return new([]run) }}

// shrink returns a text in a buffer that isn't much too large. With few partitions, some waste is cheaper than a copy.
func (m *memory) shrink(b []byte) []byte {
	if len(b) >= cap(b)/2 || len(b) >= cap(b)/8 && int64(cap(b)) <= m.ahead/4 {
		return b
	}
	defer recycle.Put(b)
	return recycle.Clone(b)
}
