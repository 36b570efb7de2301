package produce

import (
	"slices"
	"sync"
)

// If one key has most records, its partition needs a large buffer, and the others need small ones. A single pool would pass the
// large one to any partition, until all have one. So partitions that were hot in the last lines have a pool of their own.

var hotEncoders = sync.Pool{New: func() any { return new(encoder) }}

// anyKeyless stands for the partition of the records without keys, which changes.
const anyKeyless = -1

// mayBeUneven reports whether the lines choose their partitions.
func (e *encodedLines) mayBeUneven() bool {
	return e.to.partitions > 1 && !e.to.dry && !e.syntax.IsPlain()
}

// poolFor returns the pool with the right encoder for a partition.
func (e *encodedLines) poolFor(partition int) *sync.Pool {
	wasHot := slices.Contains(e.hot, partition) || partition == e.to.keyless && slices.Contains(e.hot, anyKeyless)
	if wasHot && e.mayBeUneven() {
		return &hotEncoders
	}
	return &encoders
}

// releaseHot notes the hot partitions, and releases the encoders with large buffers. It keeps buffers of up to size bytes.
func (e *encodedLines) releaseHot(size int) {
	if !e.mayBeUneven() {
		return
	}
	const leastHot, shares = 256 << 10, 4
	total := 0
	for _, enc := range e.encoders {
		if enc != nil {
			total += len(enc.data)
		}
	}
	most := max(shares*total/len(e.encoders), leastHot)
	e.hot = e.hot[:0]
	for i, enc := range e.encoders {
		if enc == nil || cap(enc.data) <= most {
			continue
		}
		if len(enc.data) > most/2 {
			e.hot = append(e.hot, i)
		}
		if len(enc.data) > most/2 && i == e.to.keyless {
			e.hot = append(e.hot, anyKeyless)
		}
		enc.releaseTo(&hotEncoders, size)
		e.encoders[i] = nil
	}
}
