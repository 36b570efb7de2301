package index

import (
	"math"
	"slices"
)

// Builder builds the offset index and the time index of a segment. It adds the same entries
// as a broker does (org.apache.kafka.storage.internals.log.LogSegment.append): an entry for
// a batch if there are more than index.interval.bytes since the last entry.
//
// A Builder is not safe for concurrent use.
type Builder struct {
	base     int64
	interval int64
	since    int64 // bytes since the last entry

	maxTimestamp int64
	maxOffset    int64

	offsets Offsets
	times   Times
	// The sizes of the entries that Forget has dropped, in bytes.
	forgottenOffsets, forgottenTimes int
}

// NewBuilder returns a builder for the segment with a base offset. interval is
// index.interval.bytes.
func NewBuilder(base int64, interval int) *Builder {
	return &Builder{base: base, interval: int64(interval), maxTimestamp: NoTimestamp, maxOffset: base}
}

// SetInterval changes index.interval.bytes for the entries that are added from now on.
func (b *Builder) SetInterval(interval int) { b.interval = int64(interval) }

// Resume returns a builder that continues the indexes of a segment that was closed. As in a
// broker, the bytes since the last entry start from zero. maxTimestamp is the largest
// timestamp of the segment, and maxOffset the last offset of the batch that has it. Resume
// copies the entries.
func Resume(base int64, interval int, o Offsets, t Times, maxTimestamp, maxOffset int64) *Builder {
	b := NewBuilder(base, interval)
	b.offsets = append(b.offsets, o...)
	b.times = append(b.times, t...)
	b.maxTimestamp, b.maxOffset = maxTimestamp, maxOffset
	return b
}

// Add adds the next batch: its last offset, its largest timestamp in milliseconds since
// 1970, its position and its size in bytes.
func (b *Builder) Add(lastOffset, maxTimestamp, position int64, size int) {
	if maxTimestamp > b.maxTimestamp {
		b.maxTimestamp, b.maxOffset = maxTimestamp, lastOffset
	}
	if b.since > b.interval {
		b.addOffset(lastOffset, position)
		b.addTime()
		b.since = 0
	}
	b.since += int64(size)
}

// Resumed is like Add, but the batch may already have an entry from before Resume. Then it
// doesn't get another one.
func (b *Builder) Resumed(lastOffset, maxTimestamp, position int64, size int) {
	if n := b.offsets.Len(); n > 0 && int64(b.offsets.At(n-1).Position) == position {
		b.since = int64(size)
		if maxTimestamp > b.maxTimestamp {
			b.maxTimestamp, b.maxOffset = maxTimestamp, lastOffset
		}
		return
	}
	b.Add(lastOffset, maxTimestamp, position, size)
}

// Close adds the final entry of the time index, when the segment is rolled or the store is
// closed.
func (b *Builder) Close() { b.addTime() }

// Offsets returns the offset index. It is valid until the next call of Add.
func (b *Builder) Offsets() Offsets { return b.offsets }

// Times returns the time index. It is valid until the next call of Add or Close.
func (b *Builder) Times() Times { return b.times }

// MaxTimestamp returns the largest timestamp, or NoTimestamp if there is none, and the last
// offset of the batch that has it.
func (b *Builder) MaxTimestamp() (timestamp, offset int64) { return b.maxTimestamp, b.maxOffset }

// OffsetEntries returns how many entries were added to the offset index.
func (b *Builder) OffsetEntries() int { return b.forgottenOffsets/OffsetEntrySize + b.offsets.Len() }

// Forget frees the memory of all entries but the last one of each index. Offsets and Times then return only the
// ends of the indexes.
func (b *Builder) Forget() {
	if n := len(b.offsets) - OffsetEntrySize; n > 0 {
		b.offsets, b.forgottenOffsets = slices.Clone(b.offsets[n:]), b.forgottenOffsets+n
	}
	if n := len(b.times) - TimeEntrySize; n > 0 {
		b.times, b.forgottenTimes = slices.Clone(b.times[n:]), b.forgottenTimes+n
	}
}

// Forgotten returns how many bytes are missing at the start of Offsets and of Times.
func (b *Builder) Forgotten() (offsets, times int) { return b.forgottenOffsets, b.forgottenTimes }

// addOffset adds no entry if the offset or the position exceeds 32 bits. A search then
// scans a larger part of the log.
func (b *Builder) addOffset(lastOffset, position int64) {
	relative := lastOffset - b.base
	if relative < 0 || relative > math.MaxInt32 || position > math.MaxInt32 {
		return
	}
	b.offsets = OffsetEntry{RelativeOffset: int32(relative), Position: int32(position)}.Append(b.offsets)
}

func (b *Builder) addTime() {
	last := int64(NoTimestamp)
	if n := b.times.Len(); n > 0 {
		last = b.times.At(n - 1).Timestamp
	}
	relative := b.maxOffset - b.base
	if b.maxTimestamp <= last || relative < 0 || relative > math.MaxInt32 {
		return
	}
	b.times = TimeEntry{Timestamp: b.maxTimestamp, RelativeOffset: int32(relative)}.Append(b.times)
}
