package aside

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// logCopy writes the files of a partition's log. It has only segments, and no indexes: readers build those in memory.
type logCopy struct {
	store        *logstore.Mirror
	disk         disk.FS
	dir, topicID string
	logState
}

// oldTailSuffix ends the name of a tail while it is being replaced.
const oldTailSuffix = ".tail" + layout.SuffixTemp

// largestSegment is the size at which a segment stops growing.
const largestSegment = 1 << 29

// maxOffsets is the number of offsets that a segment can span.
const maxOffsets = 1<<31 - 1

func (l *logCopy) segmentPath(base int64) string {
	return filepath.Join(l.dir, layout.SegmentFile(base, layout.SuffixLog))
}

// oldTailPath returns the name of the tail while it is being replaced. Each state has another one.
func (l *logCopy) oldTailPath() string {
	return filepath.Join(l.dir, fmt.Sprintf("%d-%d%s", l.to(), l.End, oldTailSuffix))
}

func (l *logCopy) hasTail() bool { return l.End > l.Whole }

// create creates an empty log.
func (l *logCopy) create() error {
	if err := l.disk.Mkdir(l.dir); err != nil {
		return err
	}
	return errors.Join(layout.WritePartitionMetadata(l.disk, l.dir, l.topicID), l.tidy())
}

// isIntact reports whether the files that the next deletion changes are as they were written.
func (l *logCopy) isIntact() bool {
	info, err := l.disk.Stat(l.segmentPath(l.Growing))
	if l.Size > 0 && (err != nil || info.Size != l.Size) {
		return false
	}
	if _, err := l.readTail(); err != nil {
		return false
	}
	_, err = l.disk.Stat(l.dir)
	return err == nil
}

// tidy makes the files agree with the state: it undoes an unfinished change, and deletes what has expired.
func (l *logCopy) tidy() error {
	files, err := l.disk.List(l.dir)
	if err != nil {
		return layout.IgnoreMissing(err) // somebody has taken the partition out
	}
	_, err = l.disk.Stat(l.oldTailPath())
	undo := l.hasTail() && err == nil
	for _, f := range files {
		if err := l.tidyFile(f, undo); err != nil {
			return err
		}
	}
	switch {
	case undo:
		err = errors.Join(l.disk.SyncDir(l.dir), l.disk.Rename(l.oldTailPath(), l.segmentPath(l.Whole)))
	case len(l.Spans) == 0:
		err = layout.WriteFile(l.disk, l.segmentPath(0), nil, false)
	default:
		err = nil
	}
	return errors.Join(err, l.disk.SyncDir(l.dir))
}

// tidyFile removes or shortens a file. undo is set if the tail has its other name.
func (l *logCopy) tidyFile(f disk.Info, undo bool) error {
	path := filepath.Join(l.dir, f.Name)
	base, suffix, _ := layout.ParseSegmentFile(f.Name)
	switch {
	case strings.HasSuffix(f.Name, oldTailSuffix) && !(undo && path == l.oldTailPath()):
	case suffix != layout.SuffixLog:
		return nil
	case len(l.Spans) == 0 && (base > 0 || f.Size > 0):
	case len(l.Spans) == 0, base == l.Whole && l.hasTail() && !undo:
		return nil
	case base < l.Spans[0].Segment, base >= l.Whole:
	case base == l.Growing && l.Size > 0 && f.Size > l.Size:
		return l.truncate(path, l.Size)
	default:
		return nil
	}
	return l.disk.Remove(path)
}

func (l *logCopy) truncate(path string, size int64) error {
	f, err := l.disk.Edit(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Sync(), f.Close())
}

// prepareFor lets the log continue with the offsets from base up to next. A segment begins where the last one ends, because
// a gap between two looks like a loss. Only a very long gap is left there.
func (l *logCopy) prepareFor(base, next int64) {
	if next-l.Growing > maxOffsets {
		l.Size = 0
	}
	if l.Size == 0 && next-l.Whole > maxOffsets {
		l.Whole = base
		l.Gaps = true
	}
}

// append durably adds whole batches that have the offsets from base up to next.
func (l *logCopy) append(batches io.Reader, size, base, next int64) error {
	if err := l.store.CheckRoom(int(size)); err != nil {
		return err
	}
	if l.Size+size > largestSegment {
		l.Size = 0
	}
	l.prepareFor(base, next)
	if l.Size == 0 {
		l.Growing = l.Whole
	}
	f, err := l.disk.Create(l.segmentPath(l.Growing))
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.NewOffsetWriter(f, l.Size), batches, size)
	l.Size += size
	l.Whole = next
	return errors.Join(err, f.Sync(), f.Close())
}

// link adds a segment of the mirror that no longer grows, without copying it. ok is false if the file system can't.
func (l *logCopy) link(s *segment.Segment) (ok bool, err error) {
	before := l.logState
	l.Size = 0
	l.prepareFor(s.Base, s.Next())
	path := l.segmentPath(l.Whole)
	if l.disk.Link(s.Path(layout.SuffixLog), path) != nil {
		l.logState = before
		return false, nil //nolint:nilerr // the caller copies the segment
	}
	info, err := l.disk.Stat(path)
	if err == nil && (s.WasReplaced(info) || s.Gone()) { // by the cleaner
		err = fmt.Errorf("%s: %w", s.Path(layout.SuffixLog), layout.ErrDeleted)
	}
	l.Whole = s.Next()
	return true, err
}
