package check

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// segmentCheck compares a segment's batches with each other and with its indexes.
type segmentCheck struct {
	*logCheck
	seg *segment.Segment
	end int64 // size of the log file when the check began

	offsets offsetCheck
	times   timeCheck

	next    int64 // offset after the last batch
	gaps    bool  // whether offsets are missing between the batches
	damaged bool
}

// report reports a problem with a file of the segment.
func (c *segmentCheck) report(suffix string, position int64, problem, recovery string, damage bool) {
	if c.dir.isUsual(recovery) {
		return
	}
	c.found = append(c.found, Finding{
		LogDir: c.dir.Path, TopicPartition: c.Name(), File: c.seg.FileName(suffix), Segment: c.seg.Base,
		Position: position, Problem: problem, Recovery: recovery, Damage: damage,
	})
}

// run checks the segment and its offset and time indexes.
func (c *segmentCheck) run(ctx context.Context) error {
	c.end = c.seg.Size()
	readsNothing := !c.pass.gaps && c.pass.inBucket()
	if c.pass.quick && (readsNothing || c.endsWell()) {
		c.pass.addProgress(c.end)
	} else {
		c.offsets.entries = readIndex(c, layout.SuffixOffset, index.OffsetEntrySize, index.ParseOffsets)
		c.times.entries = readIndex(c, layout.SuffixTime, index.TimeEntrySize, index.ParseTimes)
		if err := c.checkBatches(ctx); err != nil {
			return fmt.Errorf("check %s: %w", c.seg.Path(layout.SuffixLog), err)
		}
		c.checkGap()
	}
	c.checkJump()
	info, err := c.seg.Env.Disk.Stat(c.seg.Path(layout.SuffixLog))
	if err != nil {
		return err
	}
	if info.Size > c.end {
		return c.checkTail(info.Size)
	}
	c.checkRest()
	return nil
}

// endsWell reports whether the batches from the last index entry on are intact, and end where the next segment begins.
// After an error it returns false, and checkBatches meets the error again.
func (c *segmentCheck) endsWell() bool {
	pos, err := c.seg.SeekOffset(c.seg.Next())
	if err != nil {
		return false
	}
	w := c.seg.WalkTo(pos, c.end, math.MaxInt64)
	defer w.Close()
	for w.Next() {
		if w.Err != nil || w.Restored {
			return false
		}
		if valid, _ := w.Verify(); !valid {
			return false
		}
	}
	cleaned, _ := c.Dir.Cleaned(c.TopicPartition())
	return w.IOErr == nil && w.Stop == c.end && (w.NextOffset == c.seg.Next() || w.NextOffset < cleaned)
}

// checkBatches decodes each batch, and compares it with the previous one and with the indexes.
func (c *segmentCheck) checkBatches(ctx context.Context) error {
	c.times.newest, c.next = math.MinInt64, c.seg.Base
	w := c.seg.WalkTo(0, c.end, math.MaxInt64)
	defer w.Close()
	d := batch.NewDecoding()
	defer d.Release()
	for w.Next() {
		if err := ctx.Err(); err != nil {
			return err
		}
		from, err := w.Pos, w.Err
		if err == nil {
			err = c.decode(w, d)
		}
		if w.IOErr != nil {
			return w.IOErr
		}
		c.pass.addProgress(w.Stop - from)
		if err != nil {
			c.reportDamage(from, w, err)
			continue
		}
		h := &w.Header
		if h.BaseOffset < c.next {
			c.report(layout.SuffixLog, from, fmt.Sprintf("a record batch begins at offset %d, but the previous one ends at %d", h.BaseOffset, c.next-1), recoverBatch, true)
		}
		if w.Restored {
			c.report(layout.SuffixLog, from, "a record batch with a correct checksum has a wrong length or format version", "no repair: klogfs can read it, a broker can't", true)
		}
		c.gaps = c.gaps || h.LeastOffset() > c.next || c.wasCompacted(h)
		c.next = max(c.next, h.NextOffset())
		c.checkOffsetEntries(w)
		c.checkTimeEntries(h)
	}
	return w.IOErr
}

// wasCompacted reports whether a batch lacks other records than the deleted ones, which a restore may remove.
func (c *segmentCheck) wasCompacted(h *batch.Header) bool {
	lacksRecords := h.Magic == batch.Magic && h.Count <= h.LastOffsetDelta
	return lacksRecords && h.NextOffset()-int64(h.Count) != c.LogStartOffset()
}

// decode decodes a batch and its records.
func (c *segmentCheck) decode(w *segment.Walker, d *batch.Decoding) error {
	if err := w.Decode(&d.Decoder, &d.Records); err != nil {
		return err
	}
	c.pass.batches.Add(1)
	c.pass.records.Add(int64(d.Records.Header.Count))
	err := d.Records.Validate()
	d.Trim()
	return err
}

// reportDamage reports damaged bytes of the log, and skips the index entries for them.
func (c *segmentCheck) reportDamage(from int64, w *segment.Walker, err error) {
	c.damaged = true
	var corruption *batch.CorruptionError
	if errors.As(err, &corruption) {
		err = corruption.Cause
	}
	recovery := recoverBatch
	if !c.dir.Clean.Load() && w.Before >= c.Durable() {
		recovery = recoverCut
		if c.dir.own {
			recovery = recoverSave
		}
	}
	c.report(layout.SuffixLog, from, fmt.Sprintf("%d bytes of a damaged record batch: %v", w.Stop-from, err), recovery, true)
	for c.offsets.n < c.offsets.entries.Len() && int64(c.offsets.entries.At(c.offsets.n).Position) < w.Stop {
		c.offsets.n++
	}
	c.times.n = c.times.entries.Len() // the largest timestamp is unknown from here on
}

// checkGap reports that offsets are missing between this segment and the next one. Unless a cleaner
// removed them, a segment is missing.
func (c *segmentCheck) checkGap() {
	s := c.seg
	if !s.Sealed() || s.Size() > c.end || c.gaps || c.next >= s.Next() || c.damaged {
		return
	}
	cleaned, ever := c.cleanedTo()
	if c.next < cleaned || ever && !c.pass.gaps {
		return
	}
	files, err := c.ListSegments()
	isBetween := func(f segment.File) bool { return f.Base > s.Base && f.Base >= c.next && f.Base < s.Next() }
	if err != nil || slices.ContainsFunc(files, isBetween) {
		return // the segment between was created while the directory was first listed
	}
	if s.Next() <= c.LogStartOffset() {
		return // a crash interrupted the deletion of both segments
	}
	if epochs, err := c.ReadEpochs(); err == nil && len(epochs) > 0 && s.Next() <= epochs[0].StartOffset {
		return // both segments were deleted, this one after it was copied
	}
	problem := fmt.Sprintf("it ends at offset %d, but the next segment begins at %d: a segment between them is missing", c.next, s.Next())
	if ever {
		c.report(layout.SuffixLog, s.Size(), problem+", unless the cleaner has removed these records", recoverGap, false)
	} else {
		c.report(layout.SuffixLog, s.Size(), problem, "no repair: these offsets are lost", true)
	}
}

// checkJump reports a gap before the last batch of the log that may be real, or a damaged base offset.
func (c *segmentCheck) checkJump() {
	if from := c.seg.ConfirmedNext(); from < c.seg.Next() && !c.EverCleaned() {
		problem := fmt.Sprintf("the last record batch begins at offset %d instead of %d, and no index or checkpoint confirms that: its base offset may be damaged",
			c.seg.LastHeader().BaseOffset, from)
		c.report(layout.SuffixLog, c.end-int64(c.seg.LastHeader().Size()), problem, recoverGap, false)
	}
}

// checkTail checks the bytes after the last batch of a file of this size.
func (c *segmentCheck) checkTail(size int64) error {
	if err := c.Refresh(); err != nil || c.seg.Size() > c.end {
		return err // the log has grown
	}
	h, err := c.seg.HeaderBelow(c.end, size)
	problem := fmt.Sprintf("%d bytes that are not a complete record batch", size-c.end)
	torn := errors.Is(err, batch.ErrTruncated)
	if err == nil && int64(h.Size()) > size-c.end {
		problem = fmt.Sprintf("an incomplete record batch: %d of %d bytes", size-c.end, h.Size())
		torn = true
	}
	zero, err := batch.Zeros(c.seg, c.end, size)
	if err != nil || zero { // preallocated
		return err
	}
	// If a crash or a copy interrupted the write of a batch, nobody relies on it.
	unfinished := torn && c.dir.crashed() && c.seg.Next() >= c.Durable()
	c.report(layout.SuffixLog, c.end, problem, recoverTail, !unfinished)
	return nil
}
