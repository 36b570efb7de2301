package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// indexes is a snapshot of a segment's indexes. It is immutable.
type indexes struct {
	offsets index.Offsets
	times   index.Times
	// maxTimestamp is the largest timestamp of the segment, and maxOffset the last offset of the
	// batch that has it.
	maxTimestamp, maxOffset int64
	// unverified is true if the entries weren't compared with the log. Then they are only hints for a walk.
	unverified bool
	// wholeOffsets is true if offsets is the index of a sealed segment that a summary vouches for.
	wholeOffsets bool
}

func (ix *indexes) bytes() int64 { return int64(cap(ix.offsets) + cap(ix.times)) }

func snapshot(b *index.Builder) *indexes {
	timestamp, offset := b.MaxTimestamp()
	return &indexes{offsets: b.Offsets(), times: b.Times(), maxTimestamp: timestamp, maxOffset: offset}
}

// CacheIndexes caches the indexes of a sealed segment, which are already in its index files.
func (s *Segment) CacheIndexes(b *index.Builder) {
	ix := snapshot(b)
	s.Env.Shared.indexes.Add(s, ix, ix.bytes())
}

// indexes returns the segment's indexes. If the segment is sealed, they come from the cache or
// from the index files. If the index files don't match the log, they are rebuilt.
func (s *Segment) indexes() (*indexes, error) {
	if ix, err := s.bucketIndexes(true); ix != nil || err != nil {
		return ix, err
	}
	return s.checkedIndexes()
}

// checkedIndexes is like indexes, but trusts no file.
func (s *Segment) checkedIndexes() (*indexes, error) {
	if ix := s.indexesInMemory(); ix != nil && !ix.unverified {
		return ix, nil
	}
	ix, err := s.readSealedIndexes()
	if err != nil {
		return nil, err
	}
	if ix == nil {
		if ix, err = s.rebuildIndexes(); err != nil {
			return nil, err
		}
	}
	s.Env.Shared.indexes.Add(s, ix, ix.bytes())
	return ix, nil
}

// indexesInMemory returns the indexes of the active segment, or those in the cache, or nil.
func (s *Segment) indexesInMemory() *indexes {
	s.mu.RLock()
	if b := s.builder; b != nil {
		defer s.mu.RUnlock()
		return snapshot(b)
	}
	s.mu.RUnlock()
	ix, _ := s.Env.Shared.indexes.Get(s)
	return ix
}

// fewBytes is the size up to which a segment may have no entry in its offset index.
const fewBytes = 64 << 10

// readSealedIndexes reads the index files of a sealed segment. It returns nil if they are missing,
// incomplete or don't match the log.
func (s *Segment) readSealedIndexes() (*indexes, error) {
	offsets, times, err := s.readIndexes()
	if inbucket.Failed(err) {
		return nil, err
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.Env.Log.Warn("index is unreadable, rebuilding it", slog.Int64("segment", s.Base), slog.Any("cause", err))
		}
		return nil, nil
	}
	if offsets.Len() == 0 && s.Size() > fewBytes {
		return nil, nil
	}
	if n := offsets.Len(); n > 0 {
		if matches, err := s.checkEntry(offsets.At(n - 1)); !matches {
			return nil, err
		}
	}
	if times.Len() == 0 {
		return nil, nil // a sealed segment with timestamps has a closing entry
	}
	last := times.At(times.Len() - 1)
	ix := &indexes{offsets: offsets, times: times, maxTimestamp: last.Timestamp, maxOffset: s.Base + int64(last.RelativeOffset)}
	whole, err := s.endsWithClosingEntry(ix)
	if err != nil || !whole {
		return nil, err
	}
	return ix, nil
}

// LoadIndexes reads the segment's indexes into the cache. If they are missing or wrong, it
// rebuilds them.
func (s *Segment) LoadIndexes() error {
	_, err := s.indexes()
	return err
}

// IndexBuilder returns a builder that has the entries of the segment's indexes.
func (s *Segment) IndexBuilder() (*index.Builder, error) {
	ix, err := s.indexes()
	if err != nil {
		return nil, err
	}
	return index.Resume(s.Base, s.Env.IndexInterval(), ix.offsets, ix.times, ix.maxTimestamp, ix.maxOffset), nil
}

// readIndexes reads the entries of both index files.
func (s *Segment) readIndexes() (index.Offsets, index.Times, error) {
	offsets, err1 := s.ReadIndex(layout.SuffixOffset)
	times, err2 := s.ReadIndex(layout.SuffixTime)
	return offsets, times, errors.Join(err1, err2)
}

// ReadIndex reads the entries of an index file. suffix is layout.SuffixOffset or
// layout.SuffixTime.
func (s *Segment) ReadIndex(suffix string) ([]byte, error) {
	parse := func(b []byte) int { return len(index.ParseOffsets(b)) }
	if suffix == layout.SuffixTime {
		parse = func(b []byte) int { return len(index.ParseTimes(b)) }
	}
	if s.Env.Bucket != nil {
		return s.readBucketIndex(suffix, parse)
	}
	return readEntries(s.Env.Disk, s.Path(suffix), parse)
}

// readEntries reads the entries of an index file. parse returns the size of the entries in a
// buffer. The rest of the file may be preallocated, and is not read.
func readEntries(d disk.FS, name string, parse func([]byte) int) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	const first = 3 << 10 // a multiple of the size of both kinds of entries
	for size := int64(first); ; size *= 4 {
		b := make([]byte, min(size, info.Size+1)) // the extra byte is for reaching the end of the file
		n, err := f.ReadAt(b, 0)
		entries := parse(b[:n])
		if errors.Is(err, io.EOF) || err == nil && (entries < n || int64(n) > info.Size) {
			return append([]byte(nil), b[:entries]...), f.Close()
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		if len(b) >= layout.MaxFileSize {
			return nil, errors.Join(fmt.Errorf("%s: %w", name, layout.ErrNotSmallFile), f.Close())
		}
	}
}

// matchesLog reports whether the log has the batch that an index entry points to.
func (s *Segment) matchesLog(e index.OffsetEntry) bool {
	matches, _ := s.checkEntry(e)
	return matches
}

// checkEntry is like matchesLog, but returns the error if a bucket can't tell now.
func (s *Segment) checkEntry(e index.OffsetEntry) (bool, error) {
	h, err := s.Header(int64(e.Position))
	if inbucket.Failed(err) {
		return false, err
	}
	return err == nil && h.LastOffset() == s.Base+int64(e.RelativeOffset), nil
}

// endsWithClosingEntry reports whether the last time entry is the one that was added when the
// segment was sealed. If it is, the log has a batch with its timestamp and offset, and no later
// batch has a larger timestamp. A time index that is incomplete ends with another entry.
func (s *Segment) endsWithClosingEntry(ix *indexes) (bool, error) {
	w, found, err := s.walkToTime(ix)
	if err != nil || !found {
		return false, err
	}
	defer w.Close()
	for w.Next() {
		if w.Err == nil && w.Header.MaxTimestamp > ix.maxTimestamp {
			return false, nil
		}
	}
	return true, w.IOErr
}

// walkToTime walks to the batch that has the largest timestamp according to the index. found is
// false if the log has no such batch.
func (s *Segment) walkToTime(ix *indexes) (w *Walker, found bool, err error) {
	var pos int64
	if i := ix.offsets.Search(ix.maxOffset - s.Base); i >= 0 {
		pos = int64(ix.offsets.At(i).Position)
	}
	w = s.Walk(pos)
	w.hints.ix = ix
	for w.Next() {
		if w.Err != nil {
			continue
		}
		last := w.Header.LastOffset()
		if last == ix.maxOffset && w.Header.MaxTimestamp == ix.maxTimestamp {
			return w, true, nil
		}
		if last >= ix.maxOffset {
			break
		}
	}
	err = w.IOErr
	w.Close()
	return nil, false, err
}

// rebuildIndexes builds the indexes from the batch headers in the log. They have no entries for
// damaged parts, except for misplaced batches.
func (s *Segment) rebuildIndexes() (*indexes, error) {
	b, err := s.buildIndexes(s.Size())
	if err != nil {
		return nil, err
	}
	b.Close()
	level := slog.LevelWarn
	if _, err := s.Env.Disk.Stat(s.Path(layout.SuffixOffset)); !s.Env.Own && errors.Is(err, fs.ErrNotExist) {
		level = slog.LevelDebug // somebody copied only the logs
	}
	s.logRebuilt(level, b)
	ix := snapshot(b)
	if !s.hasMisplaced.Load() { // the files may be all that shows the damage
		s.Env.Rebuilt(s, ix.offsets, ix.times)
	}
	return ix, nil
}

func (s *Segment) logRebuilt(level slog.Level, b *index.Builder) {
	s.Env.Log.Log(context.Background(), level, "index rebuilt from the log",
		slog.Int64("segment", s.Base), slog.Int("entries", b.OffsetEntries()))
}

func (s *Segment) buildIndexes(end int64) (*index.Builder, error) {
	b := index.NewBuilder(s.Base, s.Env.IndexInterval())
	w := s.WalkTo(0, end, math.MaxInt64)
	defer w.Close()
	for w.Next() {
		if h, ok := w.original(); ok {
			b.Add(h.LastOffset(), h.MaxTimestamp, w.Pos, h.Size())
		}
	}
	return b, w.IOErr
}

// SeekOffset returns the position of a batch at or shortly before the one with the given offset. A
// walk from there finds the offset.
func (s *Segment) SeekOffset(offset int64) (int64, error) {
	if s.Env.Bucket != nil && offset <= s.Base {
		return 0, nil
	}
	for range 2 {
		ix, err := s.offsetIndex()
		if err != nil {
			return 0, err
		}
		i := ix.offsets.Search(offset - s.Base)
		for i >= 0 && s.misplacedAt(int64(ix.offsets.At(i).Position)) != nil {
			i--
		}
		if i < 0 {
			return 0, nil
		}
		e := ix.offsets.At(i)
		if matches, err := s.checkEntry(e); matches || err != nil {
			return int64(e.Position), err
		}
		if s.Env.Bucket != nil && inbucket.SkipsDamage(s.Env.Disk) { // the batch is lost, and the index is right
			return s.SeekOffset(min(offset, s.Base+int64(e.RelativeOffset)) - 1)
		}
		if !s.Sealed() {
			break // the index is in memory, so the log is damaged
		}
		// The index file doesn't match the log.
		if ix, err = s.rebuildIndexes(); err != nil {
			return 0, err
		}
		s.Env.Shared.indexes.Add(s, ix, ix.bytes())
	}
	return 0, nil
}

// IndexedBatch returns the position and the header of the batch with an offset if the offset index has an entry
// for it. That is usual for batches larger than the distance between two entries.
func (s *Segment) IndexedBatch(offset int64) (pos int64, h batch.Header, ok bool) {
	ix, err := s.offsetIndex()
	if err != nil {
		return 0, h, false
	}
	i := ix.offsets.Search(offset-1-s.Base) + 1 // entries have the last offset of their batch
	if i >= ix.offsets.Len() {
		return 0, h, false
	}
	e := ix.offsets.At(i)
	h, err = s.Header(int64(e.Position))
	return int64(e.Position), h, err == nil && h.LastOffset() == s.Base+int64(e.RelativeOffset) && h.LeastOffset() <= offset
}

// SeekPosition returns the position of the last batch at or before a position that has an entry in the
// offset index. Without one, it returns 0.
func (s *Segment) SeekPosition(pos int64) (int64, error) {
	ix, err := s.offsetIndex()
	if err != nil {
		return 0, err
	}
	i := ix.offsets.SearchPosition(pos)
	if i < 0 {
		return 0, nil
	}
	if matches, err := s.checkEntry(ix.offsets.At(i)); !matches {
		return 0, err
	}
	return int64(ix.offsets.At(i).Position), nil
}

// PositionAfter returns about where the batch with an offset ends. It only looks at the offset index.
func (s *Segment) PositionAfter(offset int64) int64 {
	size := s.Size()
	if s.Env.Bucket != nil && offset >= s.Next()-1 {
		return size
	}
	if ix, err := s.offsetIndex(); err == nil { // else reading fails, too
		if i := ix.offsets.Search(offset-1-s.Base) + 2; i < ix.offsets.Len() { // entries have the last offset of their batch
			return min(int64(ix.offsets.At(i).Position), size)
		}
	}
	return size
}

// Span returns the offset at which about size bytes of batches from an offset on end, and how many bytes these are.
// It only looks at the offset index, so both are estimates. next is above from if that is below Next.
func (s *Segment) Span(from, size int64) (next, bytes int64, err error) {
	next = s.Next()
	ix, err := s.offsetIndex()
	if err != nil {
		return 0, 0, err
	}
	first, pos := ix.offsets.Search(from-1-s.Base)+1, int64(0)
	if first > 0 {
		pos = int64(ix.offsets.At(min(first, ix.offsets.Len()-1)).Position)
	}
	if last := max(first, ix.offsets.SearchPosition(pos+size)-1); last < ix.offsets.Len() && pos+size < s.Size() {
		next = min(next, s.Base+int64(ix.offsets.At(last).RelativeOffset)+1)
	}
	return next, max(s.PositionAfter(next-1)-pos, 0), nil
}

// LargestTimestamp returns the largest timestamp of the segment's records. If they have none, it
// returns the time when the log file was last written, in milliseconds since 1970
// (LogSegment.largestTimestamp).
func (s *Segment) LargestTimestamp() (int64, error) {
	newest, err := s.MaxTimestamp()
	if err != nil || newest >= 0 {
		return newest, err
	}
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
	return info.ModTime.UnixMilli(), err
}

// MaxTimestamp returns the largest timestamp of the segment's records, or −1 if they have none.
func (s *Segment) MaxTimestamp() (int64, error) {
	if newest := s.maxTimestamp.Load(); newest != nil {
		return *newest, nil
	}
	sealed := s.Sealed()
	if sealed {
		if newest, ok := s.closingTimestamp(); ok {
			s.maxTimestamp.Store(&newest)
			return newest, nil
		}
	}
	ix, err := s.checkedIndexes() // those of an active segment are in memory
	if err != nil {
		return math.MaxInt64, err
	}
	newest := ix.maxTimestamp
	if sealed {
		s.maxTimestamp.Store(&newest)
	}
	return newest, nil
}
