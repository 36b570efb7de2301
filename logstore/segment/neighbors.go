package segment

import (
	"cmp"
	"encoding/binary"
	"math"

	"klogfs/batch"
)

// limit returns the position up to which a walk may look for witnesses, which can be beyond its end.
func (w *Walker) limit() int64 { return max(w.End, w.Segment.Size()) }

// following returns the header of the batch after the current one. It usually reads nothing.
func (w *Walker) following() (batch.Header, bool) {
	if w.Stop < w.End {
		return w.scanner.PeekHeader()
	}
	return w.headerAt(w.Stop)
}

// headerAt returns the header at a position, or false if there is no valid one.
func (w *Walker) headerAt(pos int64) (batch.Header, bool) {
	h, err := w.Segment.HeaderBelow(pos, w.limit())
	return h, err == nil
}

// endsTail reports whether the walk searches for the end of the log, and no complete batch begins at a position. h is
// the header there, or zero if that is invalid.
func (w *Walker) endsTail(pos int64, h *batch.Header) bool {
	return w.rules != nil && (h.Length == 0 || int64(h.Size()) > w.End-pos)
}

// checksumRight reports whether the batch at a position is complete and matches its checksum.
func (w *Walker) checksumRight(pos int64, h *batch.Header) bool {
	if int64(h.Size()) > w.limit()-pos {
		return false
	}
	header := *h // so that only this copy is on the heap
	valid, err := batch.CheckCRC(w.Segment, pos, &header)
	w.IOErr = cmp.Or(w.IOErr, err)
	return valid
}

// decodedHeader returns the header of the batch at pos, or false if the batch is invalid. The
// header of a compressed message of format 0 or 1 doesn't contain the first offset. So
// decodedHeader decodes the message.
func (w *Walker) decodedHeader(pos int64) (batch.Header, bool) {
	h, ok := w.headerAt(pos)
	if !ok || int64(h.Size()) > w.limit()-pos {
		return h, false
	}
	if !h.Wrapper() {
		return h, true
	}
	d := batch.NewDecoding()
	defer d.Release()
	err := w.Segment.ReadBatch(d, pos, h.Size())
	return d.Records.Header, err == nil
}

// statedBase returns the base offset in the header at the start of b.
func statedBase(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// surprisingGap reports whether the gap before the current batch is worth a look at more than the next batch. That is the
// first gap in a log that should have none or whose end isn't known yet, and a gap that is too large.
func (w *Walker) surprisingGap() bool {
	if w.rules == nil {
		return !w.passedGap && !w.gaps
	}
	return !w.passedGap || w.endedInGap() || w.gapOverflows()
}

// endedInGap reports whether the recovery point is within the gap before the current batch. Only a cleaner causes that.
func (w *Walker) endedInGap() bool {
	return w.rules != nil && w.exact && w.Before < w.rules.Durable && w.rules.Durable < w.Header.LeastOffset()
}

// gapOverflows reports whether a writer would have begun a new segment after the gap before the current batch, because an index
// has no room for such an offset.
func (w *Walker) gapOverflows() bool {
	return w.rules != nil && !w.offsetUnknown && w.Header.LeastOffset()-w.Before > math.MaxInt32
}

// afterDamage reports whether damage is between the last valid batch and the current one.
func (w *Walker) afterDamage() bool { return !w.exact && !w.offsetUnknown }

// lengthOverwritten reports whether more than one bit is wrong in the length of the current batch, including its first byte.
// The base offset ends right before that byte.
func (w *Walker) lengthOverwritten() bool {
	if !w.Restored {
		return false
	}
	b, err := w.Segment.Peek(w.Pos, w.End)
	w.IOErr = cmp.Or(w.IOErr, err)
	stated, right := int64(uint32(batch.StatedSize(b)-batch.LogOverhead)), int64(w.Header.Length)
	return err == nil && stated>>24 != right>>24 && !oneBitApart(stated, right)
}

// logReturns reports whether the log goes on with lower offsets soon after the current batch. That shows a wrong base offset
// if the next batch is no witness, because it is damaged, too.
func (w *Walker) logReturns() bool {
	const mostSteps = 4
	// least is the lowest offset that the batch at pos can have.
	pos, least := w.Stop, w.Before+int64(w.Header.LastOffsetDelta)+1
	passedDamage := false
	for i := 0; i < mostSteps && pos < w.limit() && w.IOErr == nil; i++ {
		h, ok := w.headerAt(pos)
		stop, offsets := pos+int64(h.Size()), int64(h.LastOffsetDelta)+1
		lower := h.BaseOffset < w.NextOffset
		if !ok || stop > w.limit() || lower && !w.checksumRight(pos, &h) {
			found, err := w.findBatch(pos+1, least)
			w.IOErr = cmp.Or(w.IOErr, err)
			pos, passedDamage = found, true
			continue
		}
		if (i > 0 || w.afterDamage()) && lower && h.BaseOffset >= least && (passedDamage || w.confirmed(pos, h, h.BaseOffset)) {
			return true
		}
		if stop == w.limit() && least+offsets < w.Header.BaseOffset && w.exact && w.rules != nil {
			return w.confirmed(pos, h, least)
		}
		pos, least = stop, least+offsets
	}
	return false
}

// confirmed reports whether the next batch, or the end of the segment, speaks for a base offset of the batch at a position.
func (w *Walker) confirmed(pos int64, h batch.Header, base int64) bool {
	s := w.suspect(pos, h, base, false)
	return s.count(base) > 0 && (base == h.BaseOffset || s.count(h.BaseOffset) == 0)
}
