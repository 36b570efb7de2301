package segment

import (
	"klogfs/index"
	"klogfs/logstore/files"
)

// Trim removes the preallocated space at the end of the log file.
func (s *Segment) Trim() error { return files.Trim(s.File, s.Size()) }

// startBuilder makes the segment the active one, which grows. written is the size of the entries
// that are already in each index file.
func (s *Segment) startBuilder(b *index.Builder, written int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.builder = b
	s.offsetsWritten, s.timesWritten = written, written
	s.created, s.rollJitter, s.firstTime = s.Env.Shared.Now(), s.Env.Config.Load().Jitter(), unknownTime
}

// Seal marks the segment as complete. The next segment begins at the offset next. The caller must
// have called FinishIndexes or ReplaceIndexes.
func (s *Segment) Seal(next int64) {
	s.mu.Lock()
	ix := snapshot(s.builder)
	s.builder = nil
	s.mu.Unlock()
	if !s.Env.Mirror { // whose builders forget entries
		s.Env.Shared.indexes.Add(s, ix, ix.bytes())
	}
	s.next.Store(next)
	s.sealed.Store(true)
}

// SealAt is like Seal, but for a segment whose batches weren't read. size is the size of its log.
// Its indexes are read from their files when they are needed.
func (s *Segment) SealAt(size, next int64) {
	s.mu.Lock()
	s.builder = nil
	s.mu.Unlock()
	s.Env.Shared.indexes.Remove(s)
	s.next.Store(next)
	s.size.Store(size)
	s.durable.Store(true)
	s.sealed.Store(true)
}
