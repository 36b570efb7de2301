package segment

import (
	"cmp"
	"errors"
	"math"
	"sync"

	"klogfs/batch"
)

// Walker iterates over the batches of a segment by reading their headers. For a damaged part of
// the log, it makes one step with Err set. It then continues with the next valid batch.
//
// The Walker doesn't verify every checksum. Decode and Verify do. The Walker itself only verifies
// a batch if no valid header follows it. The checksum doesn't cover three fields of the header:
// the Walker corrects a wrong length or format version, and it treats a batch with a wrong base
// offset as damage.
type Walker struct {
	Segment *Segment
	scanner *batch.Scanner
	// start is the position where the walk has begun.
	start int64
	// End is the position where the walk ends.
	End int64
	// skipBelow is the offset from which on damage ends the walk. The Walker skips earlier damage.
	skipBelow int64
	// wanted is the offset of Want, or −1.
	wanted int64
	// rules is set if the walk searches for the end of the log.
	rules *TailRules
	// gaps is true if the log is likely to have gaps. Then the indexes are compared with every batch.
	gaps  bool
	hints hints

	// Pos and Stop are the start and the end of the current step. Header is the header of its
	// batch, if Err is nil.
	Pos, Stop int64
	Header    batch.Header
	Err       error
	// NextOffset is the offset that is expected after the current step, and Before the one that
	// was expected at its start.
	NextOffset, Before int64
	// offsetUnknown is true while Before is unknown: a walk that starts in the middle of a segment
	// must first pass a valid batch.
	offsetUnknown bool
	// looksBack is true for the walk of checkFirst, which must not start another one.
	looksBack bool
	// passedGap is true once the walk has taken a gap as real.
	passedGap bool
	// exact is true if the previous batch is valid, and ends at Before.
	exact bool
	// skipped is the number of offsets in the previous batch, if that is misplaced and follows a valid one.
	skipped int64
	// misplaced is set if the current step is a batch with a wrong base offset.
	misplaced *misplaced
	// Restored is true if the length or the format version in the file is wrong. Header contains
	// the right one.
	Restored bool
	// oldFormat is true if the current batch has format 0 or 1.
	oldFormat bool
	// IOErr is the error that ended the walk early. It comes from the disk and doesn't mean that
	// the log is damaged.
	IOErr error
}

var scanners = sync.Pool{New: func() any { return new(batch.Scanner) }}

// Walk returns a Walker for the published batches from pos on. A batch must start at pos.
func (s *Segment) Walk(pos int64) *Walker {
	return s.WalkTo(pos, s.Size(), math.MaxInt64)
}

// WalkTo is like Walk, but the walk ends at the position end. It skips damage only if its offset
// is below skipBelow.
func (s *Segment) WalkTo(pos, end, skipBelow int64) *Walker {
	w := &Walker{Segment: s, End: end, skipBelow: skipBelow, Stop: pos, Pos: -1, NextOffset: s.Base, Before: s.Base, offsetUnknown: pos > 0}
	w.start, w.wanted = pos, -1
	w.gaps = s.Env.HasGaps != nil && s.Env.HasGaps()
	w.scanner = scanners.Get().(*batch.Scanner)
	w.scanner.Reset(s, pos, end)
	return w
}

// ContinueAt sets the offset that is expected next, for a walk that starts in the middle of a
// segment.
func (w *Walker) ContinueAt(next int64) {
	w.NextOffset, w.offsetUnknown = next, false
	w.scanner.ContinueAt(next)
}

// Expect tells the Walker that its caller will probably stop at a position.
func (w *Walker) Expect(end int64) { w.scanner.Expect(end) }

// Want tells the Walker that its caller passes the batches below an offset without verifying them. If the offset seems to
// lie in a gap, the Walker verifies the batch before it: a wrong length or last offset looks like a gap, too.
func (w *Walker) Want(offset int64) { w.wanted = offset }

// Close releases the Walker's buffers. The Walker must not be used any more.
func (w *Walker) Close() {
	w.scanner.Reset(nil, 0, 0)
	w.scanner.Trim(batch.KeptBuffer)
	scanners.Put(w.scanner)
	w.scanner = nil
}

// Next goes to the next batch or damaged part. It returns false at the end of the walk or if IOErr
// is set.
func (w *Walker) Next() bool {
	for w.IOErr == nil {
		last := w.Pos
		more := w.scanner.Next() && w.offsetsPossible(w.scanner.Header())
		switch {
		case w.hidesWanted(more):
			w.markDamaged()
		case w.IOErr != nil:
		case more:
			w.step()
			return w.IOErr == nil
		default:
			cause := w.stopCause()
			if cause == nil || w.Stop >= w.End {
				return false
			}
			w.stepOverDamage(cause)
		}
		known := w.Restored && w.Pos == last // the previous step was this batch
		if w.IOErr == nil && w.Stop > w.Pos && !known {
			return true
		}
	}
	return false
}

// step makes the scanner's batch the current one.
func (w *Walker) step() {
	w.leaveStep()
	w.Header, w.Pos = *w.scanner.Header(), w.scanner.Pos()
	w.Stop = w.Pos + int64(w.Header.Size())
	w.Before, w.NextOffset = w.NextOffset, w.Header.NextOffset()
	old := w.oldFormat
	w.Err, w.misplaced = nil, nil
	w.Restored, w.oldFormat = false, w.Header.Magic < batch.Magic
	if w.oldFormat && !old { // a single flipped bit turns format 2 into format 0
		_, w.IOErr = w.Verify()
	}
	if w.IOErr == nil && w.Err == nil {
		w.checkBaseOffset()
	}
	if w.IOErr == nil && w.Err == nil && w.claimsWanted() {
		w.markDamaged()
	}
	if w.IOErr != nil {
		w.NextOffset = w.Before // the caller doesn't get this batch, and may go on in another segment
	}
}

// leaveStep notes what the current step tells about the first offset of the next one.
func (w *Walker) leaveStep() {
	w.skipped = 0
	if w.misplaced != nil && w.exact && !w.misplaced.header.Wrapper() {
		w.skipped = int64(w.misplaced.header.LastOffsetDelta) + 1
	}
	w.offsetUnknown = w.offsetUnknown && (w.Pos < 0 || w.Err != nil)
	w.exact = w.Err == nil && !w.offsetUnknown
}

// Complete reports whether the walk has ended after the last batch of a sealed segment.
// zeros is true if the file goes on with zeros.
func (w *Walker) Complete() (complete, zeros bool) {
	size := w.Segment.Size()
	zeros = w.scanner.Stop() == batch.ZeroTail && w.End >= size
	return w.Err == nil && (w.Pos >= 0 || !w.offsetUnknown) && w.Segment.Sealed() && (w.Stop >= size || zeros), zeros
}

// pastPublished reports whether the walk goes beyond the published end of the log.
func (w *Walker) pastPublished() bool { return !w.Segment.Sealed() && w.End > w.Segment.Size() }

// maxNextOffset returns the largest offset that may follow a batch of this walk.
func (w *Walker) maxNextOffset() int64 {
	if w.pastPublished() {
		return math.MaxInt64
	}
	return w.Segment.Next()
}

// offsetsPossible reports whether a batch with these offsets can be in this segment.
func (w *Walker) offsetsPossible(h *batch.Header) bool {
	return h.NextOffset() > w.Segment.Base && h.NextOffset() <= w.maxNextOffset()
}

// Verify verifies the checksum of the current batch. If it is wrong, the current step becomes one
// of damage, and Verify returns false.
func (w *Walker) Verify() (bool, error) {
	valid, err := w.checksumMatches()
	if err == nil && !valid {
		w.markDamaged()
		valid, err = w.Err == nil, w.IOErr
	}
	return valid, err
}

// Corrected handles an error from reading the current batch. It returns true if the length of the
// batch was wrong and has been corrected. Then the caller can read the batch again.
func (w *Walker) Corrected(err error) bool {
	if !batch.IsCorruption(err) || w.Err != nil {
		return false
	}
	before := w.Header
	w.markDamaged()
	return w.IOErr == nil && w.Err == nil && w.Header != before
}

func (w *Walker) checksumMatches() (bool, error) {
	if w.Header.Size() > batch.KeptBuffer {
		return batch.CheckCRC(w.Segment, w.Pos, &w.Header)
	}
	b, err := w.batch()
	return err == nil && batch.VerifyCRC(b, &w.Header), err
}

// batch returns the bytes of the current batch. They are valid until the next call of Next.
func (w *Walker) batch() ([]byte, error) {
	b, err := w.scanner.Batch()
	if err != nil {
		w.IOErr = err
	}
	return b, err
}

// Decode decodes the current batch. If its checksum is wrong, the current step becomes one of
// damage.
func (w *Walker) Decode(dec *batch.Decoder, recs *batch.Records) error {
	b, err := w.Segment.reserve(dec, recs, w.Pos, w.Header.Size())
	if b != nil {
		err = w.Segment.ReadFull(b, w.Pos)
	} else if err == nil {
		b, err = w.batch()
	}
	if err == nil {
		err = w.Segment.decode(dec, b, recs, w.Pos)
	}
	w.scanner.Trim(batch.KeptBuffer)
	switch {
	case err == nil:
		return nil
	case !batch.IsCorruption(err):
		w.IOErr = err
		return err
	case !errors.Is(err, batch.ErrCRC) || w.Header.Magic < batch.Magic && w.Segment.CheckCRC(w.Pos, &w.Header) == nil:
		return w.Segment.Corruption(w.Pos, err) // the batch is damaged, but its length is right
	}
	before := w.Header
	w.markDamaged()
	if w.IOErr == nil && w.Err == nil && w.Header != before { // the length was wrong and has been corrected
		return w.Decode(dec, recs)
	}
	return cmp.Or(w.IOErr, w.Err, err)
}
