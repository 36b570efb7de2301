package segment

import (
	"bytes"
	"errors"
	"log/slog"

	"klogfs/index"
	"klogfs/logstore/files"
	"klogfs/logstore/layout"
)

// ReplaceIndexes writes the index files, unless they are already up to date. It returns whether
// they were. ends means that the segment no longer grows. durable means that the segment is below
// the recovery point, so that the files must be synced: after a crash, nobody would check them.
func (s *Segment) ReplaceIndexes(ends, durable bool) (untouched bool, err error) {
	if ends {
		s.mu.Lock()
		s.builder.Close()
		s.mu.Unlock()
	}
	s.mu.RLock()
	offsets, times := s.builder.Offsets(), s.builder.Times()
	timestamp, offset := s.builder.MaxTimestamp()
	s.mu.RUnlock()
	closing := index.TimeEntry{Timestamp: timestamp, RelativeOffset: int32(offset - s.Base)}.Append(nil)
	if s.indexFilesMatch(offsets, times, closing) {
		s.offsetsWritten, s.timesWritten = len(offsets), len(times)
		s.forgetEntries()
		return true, nil
	}
	err = s.rewriteIndexes()
	if err == nil && s.indexesInvalid {
		s.logRebuilt(slog.LevelWarn, s.builder)
	}
	if err == nil && durable {
		err = s.SyncIndexes()
	}
	return false, err
}

// indexFilesMatch reports whether the index files contain exactly these entries. They may also
// contain the closing time entry that a clean shutdown adds.
func (s *Segment) indexFilesMatch(offsets index.Offsets, times, closing []byte) bool {
	have := s.indexesOnDisk
	s.indexesOnDisk = nil
	if have == nil {
		haveOffsets, haveTimes, err := s.readIndexes()
		if err != nil {
			return false
		}
		have = &indexes{offsets: haveOffsets, times: haveTimes}
	}
	if !bytes.Equal(have.offsets, offsets) {
		return false
	}
	if rest, ok := bytes.CutPrefix(have.times, times); !ok || len(rest) > 0 && !bytes.Equal(rest, closing) {
		return false
	}
	for suffix, size := range map[string]int{layout.SuffixOffset: len(have.offsets), layout.SuffixTime: len(have.times)} {
		info, err := s.Env.Disk.Stat(s.Path(suffix))
		if err != nil || info.Size != int64(size) {
			return false
		}
	}
	return true
}

// rewriteIndexes empties the index files and writes all entries.
func (s *Segment) rewriteIndexes() error {
	for _, suffix := range []string{layout.SuffixOffset, layout.SuffixTime} {
		f, err := s.Env.Disk.Create(s.Path(suffix))
		if err != nil {
			return err
		}
		if err := errors.Join(f.Truncate(0), f.Close()); err != nil {
			return err
		}
	}
	s.offsetsWritten, s.timesWritten = 0, 0
	return s.writeIndexes()
}

// writeIndexes appends the entries that are missing in the index files.
func (s *Segment) writeIndexes() error {
	s.mu.RLock()
	offsets, times := s.builder.Offsets(), s.builder.Times()
	offsetsAt, timesAt := s.omitted()
	s.mu.RUnlock()
	err := errors.Join(
		s.appendEntries(layout.SuffixOffset, offsets[s.offsetsWritten-offsetsAt:], &s.offsetsWritten),
		s.appendEntries(layout.SuffixTime, times[s.timesWritten-timesAt:], &s.timesWritten),
	)
	if err == nil {
		s.forgetEntries()
	}
	return err
}

// forgetEntries is called when the index files have all entries. A mirror hardly ever searches its logs, so it
// doesn't keep them in memory, which would need up to 5 MB for each partition.
func (s *Segment) forgetEntries() {
	if s.Env.Mirror {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.builder.Forget()
	}
}

func (s *Segment) appendEntries(suffix string, entries []byte, written *int) error {
	if len(entries) == 0 {
		return nil
	}
	h := &s.offsetFile
	if suffix == layout.SuffixTime {
		h = &s.timeFile
	}
	if *h == nil {
		*h = s.Env.Shared.Handles.Handle(s.Path(suffix), true)
	}
	f, err := (*h).Acquire()
	if err != nil {
		return err
	}
	defer (*h).Release()
	if _, err := f.WriteAt(entries, int64(*written)); err != nil {
		return err
	}
	*written += len(entries)
	return nil
}

// FinishIndexes adds the closing time entry, writes all missing entries and closes the index
// files.
func (s *Segment) FinishIndexes() error {
	s.mu.Lock()
	s.builder.Close()
	s.mu.Unlock()
	err := errors.Join(s.writeIndexes(), s.WriteAborted())
	for _, f := range []struct {
		h    *files.Handle
		size int
	}{{s.offsetFile, s.offsetsWritten}, {s.timeFile, s.timesWritten}} {
		if f.h != nil {
			err = errors.Join(err, files.Trim(f.h, int64(f.size)), f.h.Retire(layout.ErrClosed))
		}
	}
	s.offsetFile, s.timeFile = nil, nil
	if err == nil && s.Env.Bucket != nil {
		err = s.inlineLastTime()
	}
	return err
}
