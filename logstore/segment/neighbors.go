package segment

import (
	"cmp"
	"encoding/binary"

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
