package logcopy

import (
	"errors"
	"fmt"
	"io"
	"math"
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
	// newest is the largest timestamp. No batch below the position beforeNewest has it.
	newest, beforeNewest int64
	// modified is the modification time of the source, if there is one. A broker goes by it if newest is negative.
	modified time.Time
}

// describe updates the fields that depend on the indexes.
func (s *writtenSegment) describe(b *index.Builder) {
	newest, offset := b.MaxTimestamp()
	s.newest = newest
	s.beforeNewest = indexedUpTo(b.Offsets(), offset-s.base)
	s.lastIndexed = indexedUpTo(b.Offsets(), math.MaxInt32)
}

// indexedUpTo returns the position of the last batch in an index that doesn't end after a relative offset, or 0.
func indexedUpTo(offsets index.Offsets, relative int64) int64 {
	i := offsets.Search(relative)
	if i < 0 {
		return 0
	}
	return int64(offsets.At(i).Position)
}

// overwrite changes some bytes of a segment.
func (w *writer) overwrite(s *writtenSegment, pos int64, b []byte) error {
	for _, dir := range w.Dirs {
		f, err := os.OpenFile(segmentPath(dir, s.base, layout.SuffixLog), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(b, pos)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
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

// newHead is another beginning for a segment.
type newHead struct {
	base    int64
	batches []byte
	// replaces is the number of bytes that the segment loses.
	replaces int64
}

func (w *writer) replaceHead(s *writtenSegment, head newHead) error {
	for _, dir := range w.Dirs {
		if err := moveBehind(head, segmentPath(dir, s.base, layout.SuffixLog), segmentPath(dir, head.base, layout.SuffixLog)); err != nil {
			return err
		}
		err := os.Rename(segmentPath(dir, s.base, layout.SuffixTxn), segmentPath(dir, head.base, layout.SuffixTxn))
		if err := layout.IgnoreMissing(err); err != nil {
			return err
		}
	}
	if err := w.removeFiles(s.base, layout.SuffixOffset, layout.SuffixTime); err != nil {
		return err
	}
	if err := w.moveSnapshot(s.base, head.base); err != nil {
		return err
	}
	s.base = head.base
	s.size += int64(len(head.batches)) - head.replaces
	return w.reindex(s)
}

// forgetBelow removes the snapshot at the start of a segment, and the aborted transactions that have ended below an offset.
func (w *writer) forgetBelow(s *writtenSegment, offset int64) error {
	aborted, err := os.ReadFile(segmentPath(w.Dirs[0], s.base, layout.SuffixTxn))
	if err := layout.IgnoreMissing(err); err != nil {
		return err
	}
	if err := w.removeFiles(s.base, layout.SuffixProducers, layout.SuffixTxn); err != nil {
		return err
	}
	for ; len(aborted) > 0; aborted = aborted[index.AbortedTxnSize:] {
		first, err := index.ParseAbortedTxn(aborted)
		if err != nil {
			return err
		}
		if first.LastOffset >= offset {
			return w.writeFile(layout.SegmentFile(s.base, layout.SuffixTxn), aborted)
		}
	}
	return nil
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

// moveBehind moves the content of a log file behind a new head. The two names may be the same.
func moveBehind(head newHead, from, to string) (err error) {
	if len(head.batches) == 0 && head.replaces == 0 {
		return os.Rename(from, to)
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	if _, err := in.Seek(head.replaces, io.SeekStart); err != nil {
		return err
	}
	if err := os.Remove(from); err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	if _, err = out.Write(head.batches); err == nil {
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
	return w.scanWhile(s, from, func(batches *batch.Scanner) (bool, error) {
		visit(batches.Pos(), batches.Header())
		return true, nil
	})
}

// scanWhile is like scan, but visit can read the batch, and end the scan.
func (w *writer) scanWhile(s *writtenSegment, from int64, visit func(*batch.Scanner) (more bool, _ error)) error {
	f, err := os.Open(segmentPath(w.Dirs[0], s.base, layout.SuffixLog))
	if err != nil {
		return err
	}
	err = visitBatches(batch.NewScanner(f, from, s.size), s.size, visit)
	if err != nil {
		err = fmt.Errorf("finish the copy of segment %d: %w", s.base, err)
	}
	return errors.Join(err, f.Close())
}

func visitBatches(batches *batch.Scanner, end int64, visit func(*batch.Scanner) (more bool, _ error)) error {
	for batches.Next() {
		if isEmpty(batches.Header()) {
			if err := verifyChecksum(batches); err != nil {
				return err
			}
		}
		if more, err := visit(batches); err != nil || !more {
			return err
		}
	}
	if batches.Err() == nil && batches.End() < end && batches.Stop() != batch.ZeroTail {
		return batch.ErrTruncated
	}
	return batches.Err()
}

// verifyChecksum is for a batch that may be dropped or rewritten because of its header. That must not hide damage.
func verifyChecksum(batches *batch.Scanner) error {
	b, err := batches.Batch()
	if err == nil && !batch.VerifyCRC(b, batches.Header()) {
		return &batch.CorruptionError{Segment: -1, Position: batches.Pos(), Cause: batch.ErrCRC}
	}
	return err
}

// keepAges sets the modification times of the segments without timestamps. With the time of the copy, their retention
// would begin again, and they would hide later segments from a search.
func (w *writer) keepAges() error {
	for i, s := range w.written {
		if s.newest >= 0 || s.size == 0 && i == len(w.written)-1 {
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
