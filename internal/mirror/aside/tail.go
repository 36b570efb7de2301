package aside

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// batches are record batches in memory, in the order of their offsets.
type batches []storedBatch

type storedBatch struct {
	batch.Header
	raw []byte
}

// below returns the batches that end before an offset.
func (bs batches) below(offset int64) batches {
	return slices.DeleteFunc(slices.Clone(bs), func(b storedBatch) bool { return b.LastOffset() >= offset })
}

// markersFrom returns the markers at or after an offset.
func (bs batches) markersFrom(offset int64) batches {
	return slices.DeleteFunc(slices.Clone(bs), func(b storedBatch) bool { return !b.Attributes.Control() || b.BaseOffset < offset })
}

// join returns the bytes of the batches in order, and the offset after them. There must be some.
func (bs batches) join() (data []byte, next int64) {
	slices.SortFunc(bs, func(a, b storedBatch) int { return cmp.Compare(a.BaseOffset, b.BaseOffset) })
	for _, b := range bs {
		data = append(data, b.raw...)
	}
	return data, bs[len(bs)-1].NextOffset()
}

// readBatch reads the batch at which a walk is.
func readBatch(w *segment.Walker) (storedBatch, error) {
	b := storedBatch{Header: w.Header, raw: make([]byte, w.Stop-w.Pos)}
	return b, w.Segment.ReadFull(b.raw, w.Pos)
}

// firstPart returns the batch at which a walk is, without its records from an offset on. The cluster still has those.
func firstPart(w *segment.Walker, end int64) (batches, error) {
	if w.Header.LeastOffset() >= end {
		return nil, nil
	}
	b, err := readBatch(w)
	if err != nil {
		return nil, err
	}
	var filter batch.Filter
	keep := func(r *batch.Record) bool { return r.Offset < end }
	part, _, damage := filter.Append(nil, b.raw, &batch.Retention{Keep: keep, Horizon: time.Now().UnixMilli()})
	if damage != nil {
		return batches{b}, nil //nolint:nilerr // readers report the damage
	}
	return parseBatches(part)
}

func parseBatches(data []byte) (bs batches, _ error) {
	for len(data) > 0 {
		h, err := batch.ParseHeader(data)
		if err != nil {
			return nil, err
		}
		if h.Size() > len(data) {
			return nil, batch.ErrTruncated
		}
		bs = append(bs, storedBatch{h, data[:h.Size()]})
		data = data[h.Size():]
	}
	return bs, nil
}

func (l *logCopy) readTail() (batches, error) {
	if !l.hasTail() {
		return nil, nil
	}
	data, err := layout.ReadFile(l.disk, l.segmentPath(l.Whole))
	if err != nil {
		return nil, err
	}
	bs, err := parseBatches(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.segmentPath(l.Whole), err)
	}
	return bs, nil
}

// takeTail removes the tail from the log, and returns its batches. Its file stays under another name, for tidy.
func (l *logCopy) takeTail() (batches, error) {
	old, err := l.readTail()
	switch {
	case err != nil:
	case len(l.Spans) == 0:
		err = layout.IgnoreMissing(l.disk.Remove(l.segmentPath(0)))
	case l.hasTail():
		err = l.disk.Rename(l.segmentPath(l.Whole), l.oldTailPath())
	default:
		return nil, nil
	}
	return old, errors.Join(err, l.disk.SyncDir(l.dir))
}

// writeTail completes a change of the log, and makes it durable.
func (l *logCopy) writeTail(bs batches) error {
	l.End = l.Whole
	if len(bs) > 0 {
		data, next := bs.join()
		if next-l.Whole > maxOffsets {
			l.Whole = bs[0].BaseOffset
			l.Size = 0
			l.Gaps = true
		}
		l.End = next
		if err := l.store.CheckRoom(len(data)); err != nil {
			return err
		}
		if err := layout.WriteFile(l.disk, l.segmentPath(l.Whole), data, true); err != nil {
			return err
		}
	}
	return l.disk.SyncDir(l.dir)
}

func (l *logCopy) appendAll(bs batches) error {
	if len(bs) == 0 {
		return nil
	}
	data, next := bs.join()
	return l.append(bytes.NewReader(data), int64(len(data)), bs[0].BaseOffset, next)
}
