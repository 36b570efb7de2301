package topictext

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// size is what is known about the length of a text.
type size struct {
	// estimate is 0 until somebody gets one.
	estimate int64
	// If isExact is set, the text has so many bytes up to some ends. isTold is set once somebody has got such a size.
	bytes           int64
	ends            offsets
	isExact, isTold bool
	// The positions from shortAt up to overstated were told to be within the text of some ends, but records were removed before a
	// reader got there.
	shortAt, overstated int64
}

func (s *size) wasEstimated() bool { return s.estimate > 0 && !s.isTold }

// Announce returns the length of the text, with the records that are new. Until the text was measured, it returns an estimate,
// and reads no records. It keeps that even if a reader has found the end: grep would take the difference for a hole.
func (t *Text) Announce(ctx context.Context) (bytes int64, isExact bool, _ error) {
	if err := t.lock(ctx); err != nil {
		return 0, false, err
	}
	defer t.unlock()
	if t.size.isTold {
		bytes, err := t.measure(ctx)
		return bytes, true, err
	}
	if t.latest.Load() == nil {
		if err := t.refresh(ctx, true); err != nil {
			return 0, false, err
		}
	}
	if t.size.estimate == 0 {
		t.size.estimate = t.estimate()
	}
	return t.size.estimate, false, nil
}

// estimate returns more than twice the length of the text, unless its batches compress extremely well. It is a multiple of each
// page size. wc -c trusts any other size, but checks this one with a read, which can fail.
func (t *Text) estimate() int64 {
	const spare, perByte, perOffset, page = 256 << 20, 8, 256, 64 << 10
	most := float64(spare)
	for _, l := range t.logs {
		most += perByte*float64(l.Bytes) + perOffset*float64(l.End-l.Start)
	}
	return int64(min(2*most, math.MaxInt64/2)) / page * page
}

// Estimate is like that of a source.Text. It fetches no records.
func (t *Text) Estimate(ctx context.Context) (int64, error) {
	if err := t.lock(ctx); err != nil {
		return 0, err
	}
	defer t.unlock()
	if err := t.resolve(ctx); err != nil {
		return 0, err
	}
	offsets, bytes := t.unread()
	if offsets == 0 {
		return 0, nil
	}
	largest := slices.MaxFunc(t.logs, func(a, b log) int { return cmp.Compare(a.Bytes, b.Bytes) })
	if perByte := t.all.Source.TextPerByte(largest.Partition, t.format); perByte > 0 && bytes > 0 {
		return max(int64(perByte*float64(bytes)), 1), nil
	}
	return t.guess(offsets, bytes), nil
}

// guess returns the length of a text of which no record was seen. It assumes large batches without compression.
func (t *Text) guess(offsets, bytes int64) int64 {
	const (
		// These are bytes for each record.
		usualRecord = 100 // in a log of unknown size
		framing     = 8   // in a batch
		fields      = 120 // in its JSON, beside the data
	)
	data := cmp.Or(bytes, usualRecord*offsets) - framing*offsets
	for _, l := range t.logs {
		if l.Bytes > 0 {
			data -= batch.HeaderSize
		}
	}
	data = max(data, offsets)
	if t.format == format.JSONL || t.format == format.Rows {
		return data + fields*offsets
	}
	return data + offsets
}

// Unmeasured is like that of a source.Text. Announce must come first.
func (t *Text) Unmeasured(ctx context.Context, most int64) (int64, error) {
	if err := t.lock(ctx); err != nil {
		return 0, err
	}
	defer t.unlock()
	if t.size.isExact {
		return 0, nil
	}
	if t.isLatest {
		return t.unmeasuredState(ctx, most)
	}
	bytes, err := t.unmeasuredLogs(ctx, most)
	if err != nil || t.canAddUp() {
		return bytes, err
	}
	err = t.resolve(ctx)
	_, unread := t.unread()
	return max(bytes, unread), err
}

// unmeasuredLogs returns about how many bytes addUp would read.
func (t *Text) unmeasuredLogs(ctx context.Context, most int64) (int64, error) {
	if !t.hasGrace() {
		logs := make([]source.Bounds, len(t.logs))
		for i, l := range t.logs {
			logs[i] = l.Bounds
		}
		return t.all.Source.Unmeasured(ctx, logs, t.format, t.times, most)
	}
	var sum atomic.Int64
	err := t.eachLog(ctx, func(ctx context.Context, l *log) error { // each has its own selection
		bounds, only, err := t.ownText(ctx, l)
		if err != nil {
			return err
		}
		bytes, err := t.all.Source.Unmeasured(ctx, []source.Bounds{bounds}, t.format, only, most)
		sum.Add(bytes)
		return err
	})
	return sum.Load(), err
}

// canAddUp reports whether the sizes of the partitions' texts are right for this one. Once it was read, it may have records that they
// no longer have. And they may have been measured before a batch was damaged.
func (t *Text) canAddUp() bool {
	_, isDamaged := t.all.damaged.Load(t.first.ID())
	return t.index.end == 0 && !isDamaged
}

// SizeContext is like that of a source.Text.
func (t *Text) SizeContext(ctx context.Context) (int64, error) {
	if err := t.lock(ctx); err != nil {
		return 0, err
	}
	defer t.unlock()
	return t.measure(ctx)
}

// measure takes a snapshot, and returns the length of the text.
func (t *Text) measure(ctx context.Context) (bytes int64, err error) {
	if err := t.refreshUnlessJustDone(ctx); err != nil {
		return 0, err
	}
	if err := t.fixState(ctx); err != nil {
		return 0, err
	}
	bytes, err = t.count(ctx, t.canAddUp())
	for errors.Is(err, partition.ErrEndFell) {
		if err = t.lowerEnds(ctx); err == nil {
			bytes, err = t.count(ctx, false)
		}
	}
	if err == nil {
		err = t.checkLogs()
	}
	if err != nil {
		return 0, err
	}
	t.size = size{bytes: bytes, ends: t.ends(), isExact: true, isTold: true}
	t.addRoundEnd(bytes)
	return bytes, nil
}

// count returns the length of the text up to the ends of the latest snapshot.
func (t *Text) count(ctx context.Context, addsUp bool) (int64, error) {
	switch {
	case t.size.isExact:
		return t.countOn(ctx, t.size.bytes, t.size.ends)
	case t.isLatest:
		return t.countState(ctx)
	case addsUp:
		return t.addUp(ctx)
	}
	return t.countOn(ctx, t.index.end, t.index.next.from)
}

// addUp returns the sum of the partitions' texts, which have the same lines. Their sources keep those sizes.
func (t *Text) addUp(ctx context.Context) (int64, error) {
	var sum atomic.Int64
	var hasOtherSchemas atomic.Bool
	err := t.eachLog(ctx, func(ctx context.Context, l *log) error {
		bounds, only, err := t.ownText(ctx, l)
		if err != nil {
			return err
		}
		bytes, err := t.all.Source.Size(ctx, bounds, t.format, only)
		sum.Add(bytes)
		if l.Formatter(t.format) != l.format {
			hasOtherSchemas.Store(true)
		}
		return err
	})
	if err == nil && hasOtherSchemas.Load() {
		return t.countOn(ctx, 0, nil)
	}
	return sum.Load(), err
}

// countOn merges from some offsets to the ends, and adds the length of that text to some bytes.
func (t *Text) countOn(ctx context.Context, bytes int64, from offsets) (int64, error) {
	ranges, err := t.ranges(ctx, from, t.ends())
	if ranges == nil {
		return bytes, err
	}
	err = t.merger(math.MaxInt32).Merge(ctx, ranges, func(lines *search.Stretch) error {
		bytes += int64(lines.Size())
		return nil
	})
	return bytes, err
}

// unread returns about how much of the logs a merge reads from the end of the index on. The logs must be resolved.
func (t *Text) unread() (offsets, bytes int64) {
	for i, l := range t.logs {
		left := max(min(l.End, l.to)-max(l.Start, l.from, t.index.next.from.of(i)), 0)
		offsets += left
		bytes += int64(float64(l.Bytes) * float64(left) / float64(max(l.End-l.Start, 1)))
	}
	return offsets, bytes
}

// checkJump returns ErrTooLarge if skipping some bytes after the index would read too much of the logs.
func (t *Text) checkJump(ctx context.Context, skipped int64) error {
	if err := t.resolve(ctx); err != nil {
		return err
	}
	_, bytes := t.unread()
	unread := float64(bytes)
	cost := float64(skipped)
	if t.size.isExact {
		cost *= unread / float64(max(t.size.bytes-t.index.end, 1))
	}
	if min(cost, unread) > float64(t.all.MostJump) {
		return ErrTooLarge
	}
	return nil
}

// Numbering is like that of a source.Text. It is the first result of CurrentNumbering, because an open file keeps its positions.
func (t *Text) Numbering(ctx context.Context) (uint64, error) {
	number, err := t.CurrentNumbering(ctx)
	if err != nil {
		return 0, err
	}
	t.numbering.CompareAndSwap(0, number)
	return t.numbering.Load(), nil
}

// CurrentNumbering is the same for two texts only if they have the same lines in the same order. That is certain only if each was
// measured, and has had the same ends in each snapshot.
func (t *Text) CurrentNumbering(ctx context.Context) (uint64, error) {
	if err := t.lock(ctx); err != nil {
		return 0, err
	}
	defer t.unlock()
	parts := append([]int64{1, t.size.bytes}, t.ends()...) // with the 1, the result isn't 0
	for _, l := range t.logs {
		parts = append(parts, l.Start)
	}
	if !t.size.isTold || !slices.Equal(t.ends(), t.firstSnapshot.ends) {
		parts = append(parts, t.firstSnapshot.taken.UnixNano())
	}
	return fingerprint.Of(parts...), nil
}
