package segment

import (
	"errors"

	"klogfs/index"
	"klogfs/logstore/files"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// Summary returns the summary that the end of the segment is from, if another process writes the log. Else it returns nil.
func (s *Segment) Summary() *inbucket.Summary { return s.summary.Load() }

// Summarize writes the index entries that the files of our own active segment lack, and describes the segment for
// Resume. It reads nothing. Only the goroutine that appends may call it.
func (s *Segment) Summarize() (inbucket.Segment, error) {
	if err := errors.Join(s.writeIndexes(), s.WriteAborted(), s.Trim(), s.trimIndexes()); err != nil {
		return inbucket.Segment{}, err
	}
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil {
		return inbucket.Segment{}, err
	}
	a := inbucket.Segment{
		Base: s.Base, Next: s.Next(), Size: s.Size(), Modified: info.ModTime.UnixMilli(),
		EndsInDamage: s.endsInDamage, FirstTimestamp: s.firstTime,
		OffsetBytes: int64(s.offsetsWritten), TimeBytes: int64(s.timesWritten), TxnBytes: s.aborted.written,
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	a.MaxTimestamp, a.MaxOffset = s.builder.MaxTimestamp()
	if offsets := s.builder.Offsets(); offsets.Len() > 0 {
		a.LastOffset = offsets.At(offsets.Len() - 1)
	}
	if times := s.builder.Times(); times.Len() > 0 {
		a.LastTime = times.At(times.Len() - 1)
	}
	return a, nil
}

// trimIndexes removes the closing time entry that a clean shutdown on another disk has left.
func (s *Segment) trimIndexes() error {
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixTime))
	if err != nil || info.Size <= int64(s.timesWritten) {
		return err
	}
	h := s.Env.Shared.Handles.Handle(s.Path(layout.SuffixTime), true)
	return errors.Join(files.Trim(h, int64(s.timesWritten)), h.Retire(layout.ErrClosed))
}

// inlineLastTime is called when the time index of a segment in a bucket is complete.
func (s *Segment) inlineLastTime() error {
	if err := s.trimIndexes(); err != nil {
		return err
	}
	return inbucket.InlineLastTime(s.Env.Disk, s.Path(layout.SuffixTime), s.builder.Times())
}

// Resume is like OpenTail for a segment in a bucket, but reads nothing. The summary must match the files. In a log
// that another process writes, it also takes the place of Extend.
func (s *Segment) Resume(summary *inbucket.Summary) {
	a := &summary.Active
	b := builderOf(a, s.Env.IndexInterval())
	s.mu.Lock()
	s.builder = b
	s.unreadOffsets = int(a.OffsetBytes) - len(b.Offsets())
	s.unreadTimes = int(a.TimeBytes) - len(b.Times())
	s.mu.Unlock()
	if s.Env.Own {
		s.offsetsWritten = int(a.OffsetBytes)
		s.timesWritten = int(a.TimeBytes)
		s.aborted.written = a.TxnBytes
		s.endsInDamage = a.EndsInDamage
		s.created = s.Env.Shared.Now()
		s.rollJitter = s.Env.Config.Load().Jitter()
		s.firstTime = a.FirstTimestamp
	} else {
		s.summary.Store(summary)
	}
	if a.Size > 0 {
		s.last.header = summary.Last
	}
	s.next.Store(a.Next)
	s.size.Store(a.Size)
}

// builderOf returns a builder that has only the last entry of each index, and continues as if it had seen all batches.
func builderOf(a *inbucket.Segment, interval int) *index.Builder {
	var offsets, times []byte
	if a.OffsetBytes > 0 {
		offsets = a.LastOffset.Append(nil)
	}
	if a.TimeBytes > 0 {
		times = a.LastTime.Append(nil)
	}
	b := index.Resume(a.Base, interval, offsets, times, a.MaxTimestamp, a.MaxOffset)
	// This adds no entry, but tells how many bytes follow the last one.
	pos := int64(a.LastOffset.Position)
	b.Resumed(a.Next-1, index.NoTimestamp, pos, int(a.Size-pos))
	return b
}

// omitted returns how many bytes at the start of each index the builder lacks. The caller must hold mu, or be the
// goroutine that appends.
func (s *Segment) omitted() (offsets, times int) {
	offsets, times = s.builder.Forgotten()
	return offsets + s.unreadOffsets, times + s.unreadTimes
}

// offsetEntries is like Builder.OffsetEntries, but also counts the entries that Resume hasn't read.
func (s *Segment) offsetEntries() int {
	return s.unreadOffsets/index.OffsetEntrySize + s.builder.OffsetEntries()
}

// indexesFull reports whether one of the index files has reached maxBytes (segment.index.bytes). The time index needs
// space for the final entry. The entries that Resume hasn't read count, too.
func (s *Segment) indexesFull(maxBytes int) bool {
	_, omitted := s.omitted()
	timeEntries := omitted/index.TimeEntrySize + s.builder.Times().Len()
	return s.offsetEntries() >= maxBytes/index.OffsetEntrySize || timeEntries >= maxBytes/index.TimeEntrySize-1
}
