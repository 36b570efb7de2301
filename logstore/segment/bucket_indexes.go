package segment

import (
	"errors"
	"io/fs"
	"math"
	"slices"

	"klogfs/index"
	"klogfs/logstore/layout"
)

// In a bucket, comparing a whole index with its log would cost several requests. So an index that a summary vouches for
// is used as it is, and the time index is read only to search by time. Each offset entry is still confirmed when it is used.

// offsetIndex is like indexes, but the result may lack the time index and the largest timestamp.
func (s *Segment) offsetIndex() (*indexes, error) {
	if ix, err := s.bucketIndexes(false); ix != nil || err != nil {
		return ix, err
	}
	return s.checkedIndexes()
}

// bucketIndexes returns the indexes of a segment in a bucket, or nil if checkedIndexes must find them.
func (s *Segment) bucketIndexes(withTimes bool) (*indexes, error) {
	if s.Env.Bucket == nil {
		return nil, nil
	}
	s.mu.RLock()
	var end *indexes
	var offsets, times int
	if s.builder != nil {
		end = snapshot(s.builder)
		offsets, times = s.omitted()
	}
	s.mu.RUnlock()
	switch {
	case end != nil && offsets+times > 0:
		return s.completeIndexes(end, offsets, times, withTimes)
	case end == nil && s.Env.Bucket.Verified.Load():
		return s.trustedIndexes(withTimes)
	}
	return nil, nil
}

// trustedIndexes returns the indexes of a sealed segment, or nil if a file is missing.
func (s *Segment) trustedIndexes(withTimes bool) (*indexes, error) {
	cached, ok := s.Env.Shared.indexes.Get(s)
	if ok && (!cached.unverified || cached.wholeOffsets && !withTimes) {
		return cached, nil
	}
	ix := &indexes{unverified: !withTimes, wholeOffsets: true, maxTimestamp: index.NoTimestamp, maxOffset: s.Base}
	var err error
	if ok && cached.wholeOffsets {
		ix.offsets = cached.offsets
	} else {
		ix.offsets, err = s.ReadIndex(layout.SuffixOffset)
	}
	if err == nil && withTimes {
		ix.times, err = s.ReadIndex(layout.SuffixTime)
	}
	if replaced := s.checkInPlace(); replaced != nil {
		return nil, replaced
	}
	if err != nil {
		return nil, layout.IgnoreMissing(err)
	}
	if n := ix.times.Len(); n > 0 {
		last := ix.times.At(n - 1)
		ix.maxTimestamp = last.Timestamp
		ix.maxOffset = s.Base + int64(last.RelativeOffset)
	}
	s.Env.Shared.indexes.Add(s, ix, ix.bytes())
	return ix, nil
}

// completeIndexes returns the indexes of an active segment. end has their last entries, which follow that many bytes.
// It reads only the entries that an earlier call hasn't.
func (s *Segment) completeIndexes(end *indexes, offsets, times int, withTimes bool) (*indexes, error) {
	ix := &indexes{unverified: true, maxTimestamp: end.maxTimestamp, maxOffset: end.maxOffset}
	if cached, ok := s.Env.Shared.indexes.Get(s); ok {
		ix.offsets = cached.offsets
		ix.times = cached.times
	}
	var err error
	ix.offsets, err = s.completeEntries(layout.SuffixOffset, ix.offsets, offsets, end.offsets)
	if err == nil && withTimes {
		ix.times, err = s.completeEntries(layout.SuffixTime, ix.times, times, end.times)
	}
	if err != nil {
		return nil, err
	}
	s.Env.Shared.indexes.Add(s, ix, ix.bytes())
	return ix, nil
}

// completeEntries returns the entries of an index that begins with known, and has end at a position.
func (s *Segment) completeEntries(suffix string, known []byte, at int, end []byte) ([]byte, error) {
	if len(known) >= at+len(end) {
		return known[:at+len(end)], nil
	}
	if len(known) >= at {
		return slices.Concat(known[:at], end), nil
	}
	between, omitted, err := s.readIntactEntries(suffix, int64(len(known)), int64(at))
	for range omitted { // the length tells the next call where to go on
		between = append(between, end[:entrySizes[suffix]]...)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(known)+len(between) < at {
		err = layout.ErrDeleted // the log was truncated meanwhile
	}
	if err == nil {
		err = s.checkInPlace()
	}
	if err != nil {
		return nil, err
	}
	return slices.Concat(known, between, end), nil
}

// checkInPlace returns layout.ErrDeleted if the index files may belong to another segment by now.
func (s *Segment) checkInPlace() error {
	if s.Gone() {
		return layout.ErrDeleted
	}
	if s.Env.Own {
		return nil
	}
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if errors.Is(err, fs.ErrNotExist) || err == nil && (s.WasReplaced(info) || info.Size < s.Size()) {
		return layout.ErrDeleted
	}
	return err
}

// trustedTimestamp is closingTimestamp for a time index that a summary vouches for. It reads only the last entry,
// which a bucket has in its listings.
func (s *Segment) trustedTimestamp() (int64, bool) {
	last, err := s.readEntry(layout.SuffixTime, index.TimeEntrySize, 1)
	switch {
	case s.checkInPlace() != nil:
		return 0, false
	case errors.Is(err, errNoBatch):
		return index.NoTimestamp, true
	case err != nil:
		return 0, false
	}
	return index.DecodeTime(last).Timestamp, true
}

// readBucketIndex is ReadIndex with one read, because an index in a bucket is never preallocated.
func (s *Segment) readBucketIndex(suffix string, parse func([]byte) int) ([]byte, error) {
	file, _, err := s.readIntactEntries(suffix, 0, math.MaxInt32)
	return file[:parse(file)], err
}

// bucketHints returns what a walk in a bucket knows of the indexes. Records can be read even if the index can't.
func (s *Segment) bucketHints() *indexes {
	if s.Env.Own && !s.Sealed() {
		return s.indexesInMemory()
	}
	ix, err := s.bucketIndexes(false)
	if err != nil {
		return &indexes{unverified: true}
	}
	return ix
}
