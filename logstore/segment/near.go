package segment

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// errNoBatch is returned if a part of the segment has no valid batch, or an index no entry.
var errNoBatch = errors.New("no batch")

// Near returns the position of a batch near a position, with its header. It reads little: one entry of the
// offset index, or the log after the position if the index has no right one.
func (s *Segment) Near(pos int64) (int64, batch.Header, error) {
	if e, err := s.entryNear(pos); err == nil && s.matchesLog(e) {
		h, err := s.Header(int64(e.Position))
		return int64(e.Position), h, err
	}
	const far = 8 << 20 // most batches are much smaller
	end := min(s.Size(), pos+far)
	found, err := batch.Find(s, pos, end, s.Base, s.Next())
	if err == nil && found >= end {
		err = fmt.Errorf("%w from position %d to %d", errNoBatch, pos, end)
	}
	if err != nil {
		return 0, batch.Header{}, err
	}
	h, err := s.Header(found)
	return found, h, err
}

// LoadTimestamps lets KnowsTimestamp return true for segments whose largest timestamp is quickly found. It
// waits for that only for a time, and finds the others in the background.
func LoadTimestamps(segments []*Segment, limit time.Duration) {
	disk.WaitAtMost(limit, func() {
		var g errgroup.Group
		g.SetLimit(16) // they wait for the disk
		for _, s := range segments {
			if s.KnowsTimestamp() || !s.findingTimestamp.CompareAndSwap(false, true) {
				continue
			}
			g.Go(func() error {
				defer s.findingTimestamp.Store(false)
				if newest, ok := s.closingTimestamp(); ok {
					s.maxTimestamp.Store(&newest)
				}
				return nil
			})
		}
		_ = g.Wait() // the functions return no errors
	})
}

// IsOlder reports whether all records of the segment are known to be older than a timestamp.
func (s *Segment) IsOlder(timestamp int64) bool {
	newest := s.maxTimestamp.Load()
	return newest != nil && *newest < timestamp
}

// KnowsTimestamp reports whether MaxTimestamp returns at once.
func (s *Segment) KnowsTimestamp() bool { return !s.Sealed() || s.maxTimestamp.Load() != nil }

// closingTimestamp returns the timestamp of the time index entry that was added when the segment was
// sealed, which is the largest one. It reads little. It returns false if the log doesn't confirm that at
// once.
func (s *Segment) closingTimestamp() (int64, bool) {
	if r := s.Env.Bucket; r != nil && r.Verified.Load() {
		return s.trustedTimestamp()
	}
	last, err := s.readEntry(layout.SuffixTime, index.TimeEntrySize, 1)
	if err != nil {
		return 0, false
	}
	near, err := s.readEntry(layout.SuffixOffset, index.OffsetEntrySize, 1)
	if err != nil || !s.matchesLog(index.DecodeOffset(near)) {
		return 0, false
	}
	closing, found := index.DecodeTime(last), false
	w := s.Walk(int64(index.DecodeOffset(near).Position))
	defer w.Close()
	w.hints.ix = &indexes{offsets: near, times: last} // so that it reads no others
	for w.Next() {
		if w.Err != nil || w.Header.MaxTimestamp > closing.Timestamp {
			return 0, false
		}
		found = found || w.Header.LastOffset() == s.Base+int64(closing.RelativeOffset) && w.Header.MaxTimestamp == closing.Timestamp
	}
	return closing.Timestamp, found && w.IOErr == nil
}

// entryNear returns an entry of the offset index for a position. The entries are about equally far apart, so
// their number tells which one it is.
func (s *Segment) entryNear(pos int64) (index.OffsetEntry, error) {
	share := min(float64(pos)/float64(max(s.Size(), 1)), 1)
	s.mu.RLock()
	if s.builder != nil && s.unreadOffsets == 0 {
		defer s.mu.RUnlock()
		offsets := s.builder.Offsets()
		if offsets.Len() == 0 {
			return index.OffsetEntry{}, errNoBatch
		}
		return offsets.At(int(share * float64(offsets.Len()-1))), nil
	}
	s.mu.RUnlock() // nobody must wait while the file is read
	b, err := s.readEntry(layout.SuffixOffset, index.OffsetEntrySize, share)
	if err != nil {
		return index.OffsetEntry{}, err
	}
	return index.DecodeOffset(b), nil
}

// readEntry reads one entry of an index file. share is 0 for the first one, and 1 for the last.
func (s *Segment) readEntry(suffix string, size int64, share float64) ([]byte, error) {
	f, err := s.Env.Disk.Open(s.Path(suffix))
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	b := make([]byte, size)
	if err == nil && info.Size < size {
		err = errNoBatch
	}
	if err == nil {
		_, err = f.ReadAt(b, int64(share*float64(info.Size/size-1))*size)
	}
	return b, errors.Join(err, f.Close())
}
