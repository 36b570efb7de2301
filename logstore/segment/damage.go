package segment

import (
	"errors"
	"math"

	"klogfs/batch"
)

// stopCause returns the reason why the scanner has no valid batch, or nil at the end of the data.
func (w *Walker) stopCause() error {
	var damage *batch.CorruptionError
	if errors.As(w.scanner.Err(), &damage) {
		return damage.Cause
	}
	w.IOErr = w.scanner.Err()
	if w.IOErr == nil && w.scanner.End() > w.Stop {
		return batch.ErrOffsetOrder // the scanner has a batch, but its offsets belong to another segment
	}
	if w.IOErr == nil && w.scanner.Stop() == batch.TornTail {
		return batch.ErrTruncated
	}
	return nil
}

// stepOverDamage makes the bytes from the end of the current step to the next valid batch a new
// step. If the current batch has a wrong checksum, its length may be wrong, too. Then the damage
// starts with this batch.
func (w *Walker) stepOverDamage(cause error) {
	afterBatch := w.Err == nil && w.Pos >= 0
	outOfOrder := errors.Is(cause, batch.ErrOffsetOrder)
	switch {
	case afterBatch && !w.checksumRight(w.Pos, &w.Header):
		if w.IOErr == nil {
			w.skipDamage(w.Pos, w.Pos+1, w.Before, batch.ErrCRC)
		}
	case outOfOrder && w.stepOverMisplaced(), w.IOErr != nil:
	case outOfOrder && afterBatch && w.Header.BaseOffset != w.Before:
		// Either batch may be the wrong one: the header of a compressed message doesn't tell its first offset.
		w.skipDamage(w.Stop, w.Stop, w.Before, cause)
	default:
		w.skipDamage(w.Stop, w.Stop, w.NextOffset, cause)
	}
}

// markDamaged turns the current step, whose batch has a wrong checksum, into a step of damage.
func (w *Walker) markDamaged() {
	w.NextOffset = w.Before
	if w.Before < w.skipBelow && w.validBatchAt(w.Stop) {
		w.Err = w.Segment.Corruption(w.Pos, batch.ErrCRC)
		w.scanner.ContinueAt(w.Before) // its last offset may be what is damaged
		w.restoreHeader()
		return
	}
	w.skipDamage(w.Pos, w.Pos+1, w.Before, batch.ErrCRC)
}

// validBatchAt reports whether a valid batch starts at pos.
func (w *Walker) validBatchAt(pos int64) bool {
	h, err := w.Segment.HeaderBelow(pos, w.End)
	if err != nil || h.BaseOffset < w.Before || h.NextOffset() > w.maxNextOffset() || int64(h.Size()) > w.End-pos {
		return false
	}
	valid, err := batch.CheckCRC(w.Segment, pos, &h)
	return err == nil && valid
}

// skipDamage makes the damage that starts at pos the current step. The next step is the first
// valid batch at or after from. Its offset is at least least.
func (w *Walker) skipDamage(pos, from, least int64, cause error) {
	w.Pos, w.Stop = pos, w.End
	w.Before, w.NextOffset = least, least
	w.Err, w.Restored, w.misplaced = w.Segment.Corruption(pos, cause), false, nil
	if w.NextOffset < w.skipBelow {
		w.Stop, w.IOErr = w.findBatch(from, least)
	}
	w.scanner.Reset(w.Segment, w.Stop, w.End)
	if w.IOErr == nil && !errors.Is(cause, batch.ErrOffsetOrder) {
		w.restoreHeader()
	}
}

// restoreHeader turns the current step from damage into a batch, if only the length or the format
// version is wrong. The checksum covers neither. It matches if it is computed over all bytes up to
// the next batch.
func (w *Walker) restoreHeader() {
	b, err := w.Segment.Peek(w.Pos, w.End)
	if w.IOErr = err; err != nil || w.restoreWithSize(b, w.Stop-w.Pos) || w.Stop < w.End || w.rules == nil || w.Before >= w.rules.Durable {
		return
	}
	// No valid batch follows, so the end of this one is unknown. But it was synced to disk. Try the
	// length in the header, and then all lengths that differ from it by one bit.
	length := batch.StatedSize(b)
	found := w.restoreWithSize(b, length)
	for bit := 0; bit < 32 && !found && w.IOErr == nil; bit++ {
		found = w.restoreWithSize(b, batch.LogOverhead+((length-batch.LogOverhead)^(1<<bit)))
	}
}

// restoreWithSize is like restoreHeader, but assumes that the batch has the given size. b contains
// the start of the batch. It returns false if the checksum doesn't match.
func (w *Walker) restoreWithSize(b []byte, size int64) bool {
	if size < batch.HeaderSize || size > min(w.Stop-w.Pos, math.MaxInt32) {
		return false
	}
	h, err := batch.RestoreHeader(b, size)
	if err != nil || h.BaseOffset < w.Before || h.NextOffset() > w.maxNextOffset() {
		return false
	}
	valid, err := batch.CheckCRC(w.Segment, w.Pos, &h)
	if w.IOErr = err; valid {
		w.Header, w.Err, w.NextOffset = h, nil, h.NextOffset()
		w.Restored, w.oldFormat = true, false
		w.Stop = w.Pos + size
		w.scanner.Take(w.Pos, h)
	}
	return valid
}

// searchResult is the result of a search for the next valid batch: its position, or end if there
// is none below end.
type searchResult struct{ found, end int64 }

// maxSearches is the maximum number of search results that a segment remembers.
const maxSearches = 1 << 16

// findBatch returns the position of the first valid batch at or after pos. If there is none, it
// returns w.End. The segment remembers the result.
func (w *Walker) findBatch(pos, least int64) (int64, error) {
	s, end := w.Segment, w.End
	s.mu.RLock()
	known, ok := s.searches[pos]
	s.mu.RUnlock()
	if ok && (known.found < known.end && known.found < end || known.end == end) {
		return known.found, nil
	}
	found, err := batch.Find(s, pos, end, least, w.maxNextOffset())
	if err != nil {
		return end, err
	}
	s.mu.Lock()
	if s.searches == nil || len(s.searches) == maxSearches {
		s.searches = map[int64]searchResult{}
	}
	s.searches[pos] = searchResult{found, end}
	s.mu.Unlock()
	return found, nil
}
