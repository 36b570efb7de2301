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
	if afterBatch && !w.checksumRight(w.Pos, &w.Header) {
		if w.IOErr == nil {
			w.skipDamage(w.Pos, w.Pos+1, w.Before, batch.ErrCRC)
		}
		return
	}
	w.leaveStep()
	switch {
	case outOfOrder && w.stepOverMisplaced(), w.IOErr != nil:
	case outOfOrder && afterBatch && w.Header.BaseOffset != w.Before && w.validBatchAt(w.Stop):
		// Either batch may be the wrong one: the header of a compressed message doesn't tell its first offset.
		w.skipDamage(w.Stop, w.Stop, w.Before, cause)
	default:
		w.skipDamage(w.Stop, w.Stop, w.NextOffset, cause)
	}
}

// markDamaged turns the current step, whose batch has a wrong checksum, into a step of damage.
func (w *Walker) markDamaged() {
	stated := w.Stop
	w.skipDamage(w.Pos, w.Pos+1, w.Before, batch.ErrCRC)
	if w.Stop >= stated || w.Err == nil || w.misplaced != nil || !w.validBatchAt(stated) || w.leadsTo(w.Stop, stated) {
		return
	}
	// The length is right, and the search has found a batch within a record.
	w.Stop = stated
	w.scanner.Reset(w.Segment, w.Stop, w.End)
	w.restoreHeader()
}

// leadsTo reports whether only whole batches are between two positions. After a batch within a record, the record goes on.
func (w *Walker) leadsTo(pos, end int64) bool {
	for pos < end {
		h, ok := w.headerAt(pos)
		if !ok || h.Magic < batch.Magic { // a message of an old format ends with its value
			return false
		}
		pos += int64(h.Size())
	}
	return pos == end
}

// hidesWanted reports whether the wanted offset seems to lie in a gap after the current batch, which has a wrong checksum.
// more is true if the scanner has another batch.
func (w *Walker) hidesWanted(more bool) bool {
	if w.wanted < w.NextOffset || w.Pos < 0 || w.Err != nil {
		return false
	}
	next := w.Segment.Next()
	if more {
		next = w.scanner.Header().BaseOffset
	}
	return w.wanted < next && !w.checksumRight(w.Pos, &w.Header) && w.IOErr == nil
}

// claimsWanted reports whether the current batch has the wanted offset only because its last offset is damaged.
func (w *Walker) claimsWanted() bool {
	if w.wanted <= w.Header.BaseOffset || w.wanted >= w.NextOffset {
		return false
	}
	next, ok := w.following()
	confirmed := ok && next.BaseOffset >= w.NextOffset && w.offsetsPossible(&next) || w.Stop >= w.End
	return !confirmed && !w.checksumRight(w.Pos, &w.Header) && w.IOErr == nil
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
	if w.Stop < w.End && errors.Is(cause, batch.ErrTruncated) { // the file goes on
		w.Err = w.Segment.Corruption(pos, batch.ErrLength)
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
		w.checkBaseOffset()
	}
	return valid
}

// search is a search for the next valid batch from a position on, with offsets from least up to below.
type search struct{ pos, least, below int64 }

// searchResult is the result of a search for the next valid batch: its position, or end if there
// is none below end.
type searchResult struct{ found, end int64 }

// maxSearches is the maximum number of search results that a segment remembers.
const maxSearches = 1 << 16

// findBatch returns the position of the first valid batch at or after pos. If there is none, it
// returns w.End. The segment remembers the result.
func (w *Walker) findBatch(pos, least int64) (int64, error) {
	s, end := w.Segment, w.End
	key := search{pos, least, w.maxNextOffset()}
	s.mu.RLock()
	known, ok := s.searches[key]
	s.mu.RUnlock()
	if ok && (known.found < known.end && known.found < end || known.end == end) {
		return known.found, nil
	}
	found, err := batch.Find(s, pos, end, least, key.below)
	if err != nil {
		return end, err
	}
	s.mu.Lock()
	if s.searches == nil || len(s.searches) == maxSearches {
		s.searches = map[search]searchResult{}
	}
	s.searches[key] = searchResult{found, end}
	s.mu.Unlock()
	return found, nil
}
