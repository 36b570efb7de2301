package segment

import (
	"errors"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/files"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
)

// Segment is a log file with its indexes. It contains the record batches from its base offset up
// to the base offset of the next segment. A sealed segment no longer changes.
type Segment struct {
	Env *Env
	// id identifies the segment in caches. With a pointer instead, they would keep deleted
	// segments in memory.
	id   uint64
	Base int64
	File *files.Handle
	// hasSwapSuffix is true while the names of the segment's files end in layout.SuffixSwap.
	hasSwapSuffix atomic.Bool
	// inode is the inode number of the log file. It changes if a broker replaces the file. It is 0 if this process has
	// created the segment.
	inode uint64

	// size and next are the end of the published batches. They only grow, and next is stored
	// first: a reader that loads size and then next gets an offset beyond all batches below size.
	size   atomic.Int64
	next   atomic.Int64
	sealed atomic.Bool
	// durable is true if the segment is sealed and all of its files are synced.
	durable atomic.Bool
	// last is the last batch that Extend has published.
	last lastBatch
	// jump is the offset after which the last batch was expected, if it begins later and nothing confirms that.
	jump atomic.Pointer[int64]
	// summary is the result of Summary.
	summary atomic.Pointer[inbucket.Summary]
	// gone is true if the segment was deleted or replaced.
	gone atomic.Bool
	// maxTimestamp caches the result of MaxTimestamp, once the segment is sealed.
	maxTimestamp     atomic.Pointer[int64]
	findingTimestamp atomic.Bool // by LoadTimestamps
	// losses has the texts of the errors about lost objects, by the positions at which their bytes end.
	losses sync.Map
	// oldest has the smallest timestamp that is known, once the segment is sealed.
	oldest atomic.Pointer[oldestBefore]

	// builder holds the indexes of the active segment. It is nil if the segment is sealed. mu
	// guards builder, searches and misplaced.
	mu      locks.RWMutex[locks.SegmentMu]
	builder *index.Builder
	// unreadOffsets and unreadTimes are the sizes of the entries before those that the builder began with.
	unreadOffsets, unreadTimes int
	// searches remembers where damage ends.
	searches map[search]searchResult
	// misplaced has the batches with a wrong base offset that were found, by position.
	misplaced    map[int64]*misplaced
	hasMisplaced atomic.Bool
	// indexesOnDisk are the contents of the index files when OpenTail read them. They are compared with the
	// batches, and ReplaceIndexes compares them with the new ones.
	indexesOnDisk *indexes
	// indexesInvalid is true if OpenTail found that the index files of a log that was closed cleanly
	// are missing or damaged. ReplaceIndexes then logs that it has rebuilt them.
	indexesInvalid bool
	// offsetsWritten and timesWritten are the sizes of the entries in the index files. Only the
	// goroutine that appends may use them, the file handles and aborted.
	offsetsWritten, timesWritten int
	offsetFile, timeFile         *files.Handle
	aborted                      abortedTxns
	// noProducers is true if OpenTail has read the whole segment and found no batch of an
	// idempotent producer. Append resets it.
	noProducers bool
	// endsInDamage is true if the active segment ends in damage. Then the next batch begins a new
	// segment.
	endsInDamage bool
	// These fields decide when the active segment is rolled. All are in milliseconds. created is
	// the time when it became active, and rollJitter the time by which it is rolled early.
	// firstTime is the largest timestamp of the first batch, or unknownTime. Only the goroutine
	// that appends may use them.
	created, rollJitter, firstTime int64
}

// Size returns the size of the published part of the log, in bytes.
func (s *Segment) Size() int64 { return s.size.Load() }

// Next returns the offset after the last published record. For a sealed segment, it returns the
// base offset of the next segment.
func (s *Segment) Next() int64 { return s.next.Load() }

// ConfirmedNext is like Next, but leaves out the last batch of a log that another process writes if offsets are missing
// before it, and nothing confirms its base offset. Such a gap may be real, or damage that nothing shows.
func (s *Segment) ConfirmedNext() int64 {
	next := s.Next() // first, because Extend stores it last
	if jump := s.jump.Load(); jump != nil && !s.Sealed() {
		return min(next, *jump)
	}
	return next
}

// Sealed reports whether the segment no longer grows.
func (s *Segment) Sealed() bool { return s.sealed.Load() }

// Durable reports whether the segment is sealed and all of its files are synced to disk.
func (s *Segment) Durable() bool { return s.durable.Load() }

// Gone reports whether the segment was deleted or replaced.
func (s *Segment) Gone() bool { return s.gone.Load() }

// HasSwapSuffix reports whether the names of the segment's files still end in layout.SuffixSwap,
// because the segment hasn't replaced the old ones yet.
func (s *Segment) HasSwapSuffix() bool { return s.hasSwapSuffix.Load() }

// lastBatch identifies the last batch of a log. It shows whether another process has truncated the
// log and then appended to it.
type lastBatch struct {
	pos    int64
	header batch.Header
}

// LastHeader returns the header of the last batch that OpenTail or Extend has published.
func (s *Segment) LastHeader() *batch.Header { return &s.last.header }

// NoProducers reports whether OpenTail has read the whole segment and found no batch of an
// idempotent producer, and nothing was appended since.
func (s *Segment) NoProducers() bool { return s.noProducers }

// Growing reports whether Create or OpenTail has prepared the segment for appending.
func (s *Segment) Growing() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.builder != nil
}

// RemoveSwapSuffix gives the log file its final name, after the segment has replaced others.
func (s *Segment) RemoveSwapSuffix() error {
	err := s.File.Rename(s.Env.Path(layout.SegmentFile(s.Base, layout.SuffixLog)))
	if err == nil {
		s.hasSwapSuffix.Store(false)
	}
	return err
}

// MarkGone marks the segment as deleted or replaced. Call it before its files change.
func (s *Segment) MarkGone() { s.gone.Store(true) }

// WasTruncated reports whether a broker has truncated the log, even if it has appended to it since. now
// describes the file.
func (s *Segment) WasTruncated(now disk.Info) bool {
	size := s.Size()
	if s.Sealed() {
		return now.Size != size
	}
	return now.Size < size || !s.endsAsBefore()
}

// endsAsBefore reports whether the log still contains the last batch that was published.
func (s *Segment) endsAsBefore() bool {
	last := s.last.header
	if last.Length == 0 || s.Summary() != nil { // whose generation shows truncations
		return true
	}
	if last.Magic < batch.Magic {
		h, err := s.Header(s.last.pos)
		return err == nil && h == last
	}
	b, err := s.Peek(s.last.pos, s.Size())
	if err != nil {
		return false
	}
	h, err := batch.RestoreHeader(b, int64(last.Size())) // the length in the file may be damaged
	return err == nil && h == last
}

// New returns the segment with the given log file. It doesn't read the file.
func New(e *Env, info File) *Segment {
	base := info.Base
	s := &Segment{Env: e, id: e.Shared.ids.Add(1), Base: base, inode: info.Info.Inode}
	s.hasSwapSuffix.Store(info.Suffix == layout.SuffixSwap)
	s.File = e.Shared.Handles.Handle(s.Path(layout.SuffixLog), e.Own)
	if !e.Own {
		s.File.WasReplaced = s.WasReplaced
	}
	s.next.Store(base)
	s.oldest.Store(&oldestBefore{timestamp: math.MaxInt64})
	return s
}

// Path returns the current path of one of the segment's files.
func (s *Segment) Path(suffix string) string {
	return filepath.Join(s.Env.Dir, s.FileName(suffix))
}

// FileName returns the current name of one of the segment's files.
func (s *Segment) FileName(suffix string) string {
	name := layout.SegmentFile(s.Base, suffix)
	if s.HasSwapSuffix() {
		name += layout.SuffixSwap
	}
	return name
}

// Retire marks the segment as deleted or replaced. After that, reads return layout.ErrDeleted.
func (s *Segment) Retire() error {
	s.gone.Store(true)
	s.Env.Shared.indexes.Remove(s)
	s.Env.Retired(s)
	return s.File.Retire(layout.ErrDeleted)
}

// RemoveFiles deletes the segment's files.
func (s *Segment) RemoveFiles(d disk.FS) error {
	errs := []error{layout.IgnoreMissing(d.Remove(s.Path(layout.SuffixLog)))}
	for _, suffix := range layout.Indexes {
		errs = append(errs, layout.IgnoreMissing(d.Remove(s.Path(suffix))))
	}
	return errors.Join(errs...)
}

// WasReplaced reports whether another file now has the name of the segment's log. now describes
// that file. It is for a log that another process writes. For our own logs, Gone tells that.
func (s *Segment) WasReplaced(now disk.Info) bool {
	if !s.Env.Renumbered() {
		return now.Inode != s.inode
	}
	size := s.Size()
	return now.Size < size || now.Size > size && s.Sealed()
}
