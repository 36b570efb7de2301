package logcopy

import (
	"context"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/txn"
)

// A broker reads only one segment for a fetch, and for a search by time. If a fetch has only batches without records,
// some clients never get past them. If the time of such a batch or of an empty segment makes a search choose that
// segment, the search finds nothing. So only the last segment of a copy that has batches may end without a record.

func isEmpty(h *batch.Header) bool { return h.Magic == batch.Magic && h.Count == 0 }

// emptyTail is what follows the last batch with records in a segment.
type emptyTail struct {
	pos, offset int64 // where it begins
	batches     []batch.Header
}

// removeEmpty removes the empty segments and the empty tails from a finished copy. The batches that must stay move to the
// start of the next segment. cleaned says whether offsets may be missing between segments.
func (w *writer) removeEmpty(ctx context.Context, cleaned bool) error {
	last := len(w.written) - 1
	for last > 0 && w.written[last].size == 0 {
		last--
	}
	producers := w.producers.LastRecords()
	var kept []writtenSegment
	for i := range last {
		if err := ctx.Err(); err != nil {
			return err
		}
		s := &w.written[i]
		tail, err := w.findEmptyTail(s)
		if err != nil {
			return err
		}
		if len(tail.batches) > 0 || s.size == 0 {
			if cleaned {
				tail.batches = slices.DeleteFunc(tail.batches, func(h batch.Header) bool { return !isLastOfProducer(producers, &h) })
			}
			removed, err := w.moveTail(i, tail, len(kept) == 0)
			if err != nil {
				return err
			}
			if removed {
				continue
			}
		}
		kept = append(kept, *s)
	}
	w.written = slices.Concat(kept, w.written[last:])
	return nil
}

// isLastOfProducer reports whether a broker needs a batch to rebuild the sequence number or the epoch of an active producer.
func isLastOfProducer(producers map[int64]txn.LastRecord, h *batch.Header) bool {
	last, active := producers[h.ProducerID]
	if last.DataOffset >= 0 {
		return active && h.LastOffset() == last.DataOffset
	}
	return h.Attributes.Control() && h.ProducerEpoch == last.Epoch
}

// findEmptyTail usually reads only the headers after the last entry of the offset index.
func (w *writer) findEmptyTail(s *writtenSegment) (emptyTail, error) {
	for from := s.lastIndexed; ; from = 0 {
		tail := emptyTail{offset: s.base}
		err := w.scan(s, from, func(pos int64, h *batch.Header) {
			if isEmpty(h) {
				tail.batches = append(tail.batches, *h)
			} else {
				tail = emptyTail{pos: pos + int64(h.Size()), offset: h.NextOffset()}
			}
		})
		if err != nil || tail.pos > 0 || from == 0 {
			return tail, err
		}
	}
}

// moveTail cuts a tail off a segment, and puts the tail's batches before those of the next segment. It reports whether
// nothing is left of the segment. The base offset of the first segment stays, because the log starts there.
func (w *writer) moveTail(i int, tail emptyTail, first bool) (removed bool, _ error) {
	s, next := &w.written[i], &w.written[i+1]
	var moved []byte
	for _, h := range tail.batches {
		moved = batch.AppendEmpty(moved, &h)
	}
	end := w.next
	if i+2 < len(w.written) {
		end = w.written[i+2].base
	}
	extends := len(moved) > 0 || first && tail.pos == 0
	fits := end-1-tail.offset <= math.MaxInt32 && next.size+int64(len(moved)) <= math.MaxInt32
	switch {
	case extends && !fits && len(moved) > 0:
		return false, nil
	case extends && !fits:
		return false, w.truncate(s, 0)
	}
	var err error
	if tail.pos == 0 {
		err = w.removeSegment(s.base)
	} else {
		err = w.truncate(s, tail.pos)
	}
	if err == nil && extends {
		err = w.replaceHead(next, newHead{base: tail.offset, batches: moved})
	}
	return tail.pos == 0, err
}
