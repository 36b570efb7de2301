package aside

import (
	"bytes"
	"cmp"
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

// largestRewrite is the size up to which the last segment gets the next deletion, too. That copies the segment.
const largestRewrite = 256 << 10

// readLast reads the segment that the next change replaces. It returns its whole batches and its tail.
func (l *logCopy) readLast() (whole []byte, tail batches, _ error) {
	if l.Size == 0 && l.End == l.Whole {
		return nil, nil, nil
	}
	path := l.segmentPath(l.lastBase())
	data, err := layout.ReadFile(l.disk, path)
	if err != nil {
		return nil, nil, err
	}
	size := min(l.Size, int64(len(data)))
	tail, err = parseBatches(data[size:])
	if err == nil && (size < l.Size || len(tail) == 0 && l.End > l.Whole) {
		err = batch.ErrTruncated
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return data[:size], tail, nil
}

// takeTail begins a change with a draft of the last segment that lacks the tail. It returns the batches of the tail.
func (l *logCopy) takeTail() (batches, error) {
	whole, tail, err := l.readLast()
	if err != nil || len(whole)+len(tail) == 0 {
		return nil, err
	}
	if err := l.store.CheckRoom(len(whole)); err != nil {
		return nil, err
	}
	return tail, layout.WriteFile(l.disk, l.draftPath(l.lastBase()), whole, true)
}

// writeTail completes the drafts of a change, and makes their names durable.
func (l *logCopy) writeTail(bs batches) error {
	if l.Size > largestRewrite {
		l.Size = 0
	}
	l.End = l.Whole
	if len(bs) > 0 {
		data, next := bs.join()
		l.prepareFor(bs[0].BaseOffset, next)
		l.End = next
		if err := l.write(bytes.NewReader(data), int64(len(data))); err != nil {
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
