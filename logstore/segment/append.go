package segment

import (
	"errors"
	"fmt"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// Batch describes a record batch that is ready to be appended.
type Batch struct {
	Size         int   // in bytes
	Text         int64 // the size of its values as lines of text, in bytes
	Records      int64 // by how much the batch raises the end offset of the log
	MaxTimestamp int64
	CRC          uint32 // the log sets it
}

// ErrPartlyWritten is returned if a write failed and the partly written data can't be removed.
var ErrPartlyWritten = errors.New("partly written data can't be removed")

// Append writes batches to the end of the segment, adds them to the indexes and makes them visible
// to readers. data contains the batches one after the other. If Append returns an error, nothing
// has changed, unless the error is ErrPartlyWritten.
func (s *Segment) Append(data []byte, batches []Batch) error {
	f, err := s.File.Acquire()
	if err != nil {
		return err
	}
	defer s.File.Release()
	pos, next := s.Size(), s.Next()
	if _, err := f.WriteAt(data, pos); err != nil {
		if cut := f.Truncate(pos); cut != nil && !endsAt(f, pos) {
			err = fmt.Errorf("%w: %w: %w", err, ErrPartlyWritten, cut)
		}
		return fmt.Errorf("append to %s: %w", s.Path(layout.SuffixLog), err)
	}
	if pos == 0 {
		s.firstTime = batches[0].MaxTimestamp
	}
	s.mu.Lock()
	s.builder.SetInterval(s.Env.IndexInterval()) // it may have changed
	for _, b := range batches {
		next += b.Records
		s.builder.Add(next-1, b.MaxTimestamp, pos, b.Size)
		pos += int64(b.Size)
	}
	s.mu.Unlock()
	if err := s.writeIndexes(); err != nil {
		s.Env.Log.Warn("index entries not written, will retry with the next append", slog.Int64("segment", s.Base), slog.Any("cause", err))
	}
	s.noProducers = false
	s.next.Store(next)
	s.size.Store(pos)
	return nil
}

// endsAt reports whether a file ends at pos.
func endsAt(f disk.File, pos int64) bool {
	info, err := f.Stat()
	return err == nil && info.Size == pos
}

// Fit returns how many of the batches fit into the segment before the log must be rolled, and
// their total size in bytes. It follows LogSegment.shouldRoll.
func (s *Segment) Fit(batches []Batch, now int64) (n, size int) {
	c, used, next := s.Env.Config.Load(), s.Size(), s.Next()
	if s.endsInDamage || used > 0 && s.indexesFull(int(c.SegmentIndexBytes)) {
		return 0, 0
	}
	room := int(c.SegmentIndexBytes)/index.TimeEntrySize - 1 - s.offsetEntries()
	first := s.firstTimestamp()
	for _, b := range batches {
		newest := b.MaxTimestamp
		if c.TimestampType == batch.LogAppendTime {
			newest = now
		}
		if first == unknownTime {
			first = newest
		}
		next += b.Records
		over := used+int64(size+b.Size) > c.SegmentBytes || next-1-s.Base > math.MaxInt32 || s.dueToRoll(first, newest, now)
		if over && used+int64(size) > 0 || n > 0 && n >= room {
			break
		}
		n++
		size += b.Size
	}
	return n, size
}

// unknownTime means that the segment has no first batch, or that its timestamp hasn't been read.
const unknownTime = math.MinInt64

// firstTimestamp returns the largest timestamp of the segment's first batch, or unknownTime.
func (s *Segment) firstTimestamp() int64 {
	if s.firstTime == unknownTime && s.Size() > 0 {
		if h, err := s.Header(0); err == nil { // if not, readers report the error
			s.firstTime = h.MaxTimestamp
		}
	}
	return s.firstTime
}

// dueToRoll reports whether the segment is too old for another batch. first and newest are the
// timestamps of the segment's first batch and of the new one. If the records have timestamps, only
// these count, so a clock that is set back doesn't roll the segment. It follows
// LogSegment.timeWaitedForRoll.
func (s *Segment) dueToRoll(first, newest, now int64) bool {
	waited := config.SubMs(now, s.created)
	if first >= 0 {
		waited = config.SubMs(newest, first)
	}
	return waited > s.Env.Config.Load().RollMs()-s.rollJitter
}
