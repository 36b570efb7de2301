package aside

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"

	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// logCopy writes the files of a partition's log. It has only segments, and no indexes: readers build those in memory.
//
// No segment changes in place. A change writes drafts, which readers ignore, and publish gives them their names.
type logCopy struct {
	store        *logstore.Mirror
	gate         sync.Locker
	disk         disk.FS
	dir, topicID string
	logState
}

// draftSuffix ends the name of a file until it is published.
const draftSuffix = ".next" + layout.SuffixTemp

// largestSegment is the size at which a draft stops growing.
const largestSegment = 1 << 29

// maxOffsets is the number of offsets that a segment can span.
const maxOffsets = 1<<31 - 1

func (l *logCopy) segmentPath(base int64) string {
	return filepath.Join(l.dir, layout.SegmentFile(base, layout.SuffixLog))
}

func (l *logCopy) draftPath(base int64) string { return l.segmentPath(base) + draftSuffix }

// create creates an empty log.
func (l *logCopy) create() error {
	if err := l.disk.Mkdir(l.dir); err != nil {
		return err
	}
	return errors.Join(layout.WritePartitionMetadata(l.disk, l.dir, l.topicID), l.tidy())
}

// isIntact reports whether the files that the next deletion changes are as they were written.
func (l *logCopy) isIntact() bool {
	if _, _, err := l.readLast(); err != nil {
		return false
	}
	_, err := l.disk.Stat(l.dir)
	return err == nil
}

// publish renames the drafts in the order of their offsets, so that readers see a log that only grows.
func (l *logCopy) publish() error {
	files, err := l.disk.List(l.dir)
	if err != nil {
		return layout.IgnoreMissing(err) // somebody has taken the partition out
	}
	empty := onlyEmptySegment(files)
	for _, f := range files {
		name, isDraft := strings.CutSuffix(f.Name, draftSuffix)
		if !isDraft {
			continue
		}
		path := filepath.Join(l.dir, name)
		if empty != "" && empty != name { // a gap after it would look like a loss
			err = l.disk.Rename(filepath.Join(l.dir, empty), path)
		}
		empty = ""
		if err == nil {
			err = l.disk.Rename(path+draftSuffix, path)
		}
		if err != nil {
			return err
		}
	}
	return l.disk.SyncDir(l.dir)
}

// onlyEmptySegment returns the name of the segment of an empty log, or "".
func onlyEmptySegment(files []disk.Info) (name string) {
	for _, f := range files {
		if !strings.HasSuffix(f.Name, layout.SuffixLog) {
			continue
		}
		if f.Size > 0 || name != "" {
			return ""
		}
		name = f.Name
	}
	return name
}

// tidy deletes the drafts of a change that has failed, and the segments that have expired.
func (l *logCopy) tidy() error {
	files, err := l.disk.List(l.dir)
	if err != nil {
		return layout.IgnoreMissing(err) // somebody has taken the partition out
	}
	for _, f := range files {
		if !l.isLeftOver(f) {
			continue
		}
		if err := l.disk.Remove(filepath.Join(l.dir, f.Name)); err != nil {
			return err
		}
	}
	if len(l.Spans) == 0 {
		err = layout.WriteFile(l.disk, l.segmentPath(0), nil, false)
	}
	return errors.Join(err, l.disk.SyncDir(l.dir))
}

func (l *logCopy) isLeftOver(f disk.Info) bool {
	base, suffix, _ := layout.ParseSegmentFile(f.Name)
	switch {
	case strings.HasSuffix(f.Name, draftSuffix):
		return true
	case suffix != layout.SuffixLog:
		return false
	case len(l.Spans) == 0:
		return base > 0 || f.Size > 0
	}
	return base < l.Spans[0].Segment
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

// append adds whole batches that have the offsets from base up to next.
func (l *logCopy) append(batches io.Reader, size, base, next int64) error {
	if l.Size+size > largestSegment {
		l.Size = 0
	}
	l.prepareFor(base, next)
	l.Growing = l.lastBase()
	err := l.write(batches, size)
	l.Size += size
	l.Whole = next
	return err
}

// write durably writes bytes after the whole batches of the last segment's draft.
func (l *logCopy) write(data io.Reader, size int64) error {
	if err := l.store.CheckRoom(int(size)); err != nil {
		return err
	}
	f, err := l.disk.Create(l.draftPath(l.lastBase()))
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.NewOffsetWriter(f, l.Size), data, size)
	return errors.Join(err, f.Sync(), f.Close())
}

// link adds a segment of the mirror that no longer grows, without copying it. ok is false if the file system can't.
func (l *logCopy) link(s *segment.Segment) (ok bool, err error) {
	before := l.logState
	l.Size = 0
	l.prepareFor(s.Base, s.Next())
	path := l.draftPath(l.Whole)
	if err := layout.IgnoreMissing(l.disk.Remove(path)); err != nil { // takeTail may have begun it
		return true, err
	}
	if l.disk.Link(s.Path(layout.SuffixLog), path) != nil {
		l.logState = before
		return false, nil //nolint:nilerr // the caller copies the segment
	}
	// Only this process changes the mirror, and its cleaner marks a segment before another file gets the name.
	if s.Gone() {
		return true, fmt.Errorf("%s: %w", s.Path(layout.SuffixLog), layout.ErrDeleted)
	}
	l.Whole = s.Next()
	return true, nil
}
