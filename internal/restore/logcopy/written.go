package logcopy

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/base/system"
	"klogfs/logstore/layout"
)

// writtenSegment describes the files of a segment of the copy.
type writtenSegment struct {
	base, size int64
	// lastIndexed is the position of the last batch in the offset index, or 0.
	lastIndexed int64
	// hasTimestamps is false if a broker goes by the modification time. modified is that of the source, if there is one.
	hasTimestamps bool
	modified      time.Time
}

// describe updates the fields that depend on the indexes.
func (s *writtenSegment) describe(b *index.Builder) {
	newest, _ := b.MaxTimestamp()
	s.hasTimestamps = newest >= 0
	s.lastIndexed = 0
	if offsets := b.Offsets(); offsets.Len() > 0 {
		s.lastIndexed = int64(offsets.At(offsets.Len() - 1).Position)
	}
}

// truncate shortens a segment.
func (w *writer) truncate(s *writtenSegment, size int64) error {
	for _, dir := range w.Dirs {
		if err := os.Truncate(segmentPath(dir, s.base, layout.SuffixLog), size); err != nil {
			return err
		}
	}
	s.size = size
	return w.reindex(s)
}

// prepend gives a segment a lower base offset, and puts some batches before its own.
func (w *writer) prepend(s *writtenSegment, base int64, batches []byte) error {
	for _, dir := range w.Dirs {
		if err := moveBehind(batches, segmentPath(dir, s.base, layout.SuffixLog), segmentPath(dir, base, layout.SuffixLog)); err != nil {
			return err
		}
		err := os.Rename(segmentPath(dir, s.base, layout.SuffixTxn), segmentPath(dir, base, layout.SuffixTxn))
		if err := layout.IgnoreMissing(err); err != nil {
			return err
		}
	}
	if err := w.removeSegment(s.base); err != nil {
		return err
	}
	if err := w.moveSnapshot(s.base, base); err != nil {
		return err
	}
	s.base = base
	s.size += int64(len(batches))
	return w.reindex(s)
}

// moveSnapshot moves a snapshot of the producers, if there is one, back over batches without records. It leaves out what
// a broker learns from these.
func (w *writer) moveSnapshot(from, to int64) error {
	file, err := os.ReadFile(segmentPath(w.Dirs[0], from, layout.SuffixProducers))
	if err != nil {
		return layout.IgnoreMissing(err)
	}
	entries, err := index.ParseProducers(file)
	if err != nil {
		return err
	}
	for i := range entries {
		e := &entries[i]
		if e.LastOffset >= to {
			e.LastOffset = -1
			e.LastSequence = -1
			e.OffsetDelta = 0
		}
		if e.CurrentTxnFirstOffset >= to {
			e.CurrentTxnFirstOffset = -1
		}
	}
	if err := w.removeFiles(from, layout.SuffixProducers); err != nil {
		return err
	}
	return w.writeSnapshot(to, entries)
}

// moveBehind creates a file with a prefix and the content of another file, which may be gone afterwards.
func moveBehind(prefix []byte, from, to string) (err error) {
	if len(prefix) == 0 {
		return os.Rename(from, to)
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	if _, err = out.Write(prefix); err == nil {
		_, err = io.Copy(out, in)
	}
	return errors.Join(err, out.Close())
}

func (w *writer) removeSegment(base int64) error {
	return w.removeFiles(base, layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime, layout.SuffixTxn)
}

func (w *writer) removeFiles(base int64, suffixes ...string) error {
	for _, dir := range w.Dirs {
		for _, suffix := range suffixes {
			if err := layout.IgnoreMissing(os.Remove(segmentPath(dir, base, suffix))); err != nil {
				return err
			}
		}
	}
	return nil
}

// reindex writes the offset index and the time index of a segment that has changed.
func (w *writer) reindex(s *writtenSegment) error {
	b := index.NewBuilder(s.base, w.IndexInterval)
	err := w.scan(s, 0, func(pos int64, h *batch.Header) { b.Add(h.LastOffset(), h.MaxTimestamp, pos, h.Size()) })
	if err != nil {
		return err
	}
	b.Close()
	s.describe(b)
	return w.writeIndexes(s.base, b)
}

// scan calls visit for the batches of a segment from a position on.
func (w *writer) scan(s *writtenSegment, from int64, visit func(pos int64, h *batch.Header)) error {
	f, err := os.Open(segmentPath(w.Dirs[0], s.base, layout.SuffixLog))
	if err != nil {
		return err
	}
	batches := batch.NewScanner(f, from, s.size)
	for batches.Next() {
		visit(batches.Pos(), batches.Header())
	}
	err = batches.Err()
	if err == nil && batches.End() < s.size && batches.Stop() != batch.ZeroTail {
		err = batch.ErrTruncated
	}
	if err != nil {
		err = fmt.Errorf("read the copy of segment %d: %w", s.base, err)
	}
	return errors.Join(err, f.Close())
}

// keepAges sets the modification times of the segments without timestamps. With the time of the copy, their retention
// would begin again, and they would hide later segments from a search.
func (w *writer) keepAges() error {
	for i, s := range w.written {
		if s.hasTimestamps || s.size == 0 && i == len(w.written)-1 {
			continue
		}
		if s.size == 0 {
			s.modified = system.LongAgo()
		}
		for _, dir := range w.Dirs {
			if err := os.Chtimes(segmentPath(dir, s.base, layout.SuffixLog), time.Time{}, s.modified); err != nil {
				return err
			}
		}
	}
	return nil
}

func segmentPath(dir string, base int64, suffix string) string {
	return filepath.Join(dir, layout.SegmentFile(base, suffix))
}
