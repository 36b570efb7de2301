package view

import (
	"context"
	"errors"
	"math"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// lookTime is how long stat waits for something that makes the size better.
const lookTime = 25 * time.Millisecond

// Size is a size for a text that is known at once.
type Size struct {
	Bytes int64
	// Exact is false if the text would take long to measure. Then Bytes is an estimate that is nearly always
	// more than twice the length of the text.
	Exact bool
	// Next is the offset after the records that the size is for.
	Next int64
}

// AnnounceAtOnce is like Announce, but doesn't wait until the transactions of a long log were read. Until
// then, the size has no Next.
func (v *View) AnnounceAtOnce(ctx context.Context) (Size, error) {
	if v.isBehind() {
		wait, cancel := context.WithTimeout(ctx, timelimit.Of(lookTime))
		defer cancel()
		if err := v.views.Log.AwaitTransactions(wait); errors.Is(err, context.DeadlineExceeded) {
			return Size{Bytes: v.announced(remaining{bytes: v.views.Log.Bytes()})}, nil
		}
	}
	return v.Announce(ctx)
}

// isBehind reports whether it takes long to find out which records are committed.
func (v *View) isBehind() bool { return v.views.Log.IsBehind(v.views.opts.MeasureAtOnce) }

// Announce returns a size for a text. It measures the text if that doesn't take long.
func (v *View) Announce(ctx context.Context) (Size, error) {
	if err := v.views.Log.AwaitTransactions(ctx); err != nil {
		return Size{}, err
	}
	next, err := v.views.Log.EndFor(v.selection.isStable())
	if err != nil {
		return Size{}, err
	}
	if v.selection != nil {
		next = min(next, v.selection.To)
	}
	rest, err := v.remaining(ctx)
	if err != nil {
		return Size{}, err
	}
	size, err := v.measureAtOnce(ctx, rest.bytes)
	exact := !errors.Is(err, errTooLong)
	if now, err := v.views.Log.EndFor(v.selection.isStable()); err == nil {
		next = min(next, now) // measuring may have met an open transaction
	}
	if v.format.Format != format.Values || !exact { // appends measure values
		v.views.keepMeasured(!exact)
	}
	if exact {
		return Size{size, true, next}, err
	}
	return Size{v.announced(rest), false, next}, nil
}

// IsExact reports whether AnnounceAtOnce returns the length of the text: no estimate, and no size with gaps. It
// measures nothing, so it assumes that the records that aren't measured have schemas.
func (v *View) IsExact(ctx context.Context) (bool, error) {
	if v.isBehind() {
		return false, nil
	}
	rest, err := v.remaining(ctx)
	if err != nil || rest.bytes > v.atOnce(v.format.Schemas != nil) {
		return false, err
	}
	if err := v.mu.Lock(ctx); err != nil {
		return false, err
	}
	defer v.mu.Unlock()
	return !v.fixed || !v.hasGaps(), nil
}

// hasGaps reports whether records that had positions were removed. The caller must hold mu.
func (v *View) hasGaps() bool {
	if v.reached == 0 {
		return v.maxEnd > 0
	}
	for i := v.gapless; i < v.reached; i++ {
		if v.pieces[i].pos != v.endOf(i) {
			return true
		}
	}
	// The next update makes gaps if the log start has moved, or if the last piece with a position was replaced.
	return v.views.Log.LogStartOffset() > max(v.pieces[0].start, v.pieces[0].seg.Base) ||
		v.pieces[v.reached-1].whole && v.maxEnd > v.endOf(v.reached)
}

// Unmeasured returns about how many bytes of the log SizeContext would read. A result over most is a rough one.
func (v *View) Unmeasured(ctx context.Context, most int64) (int64, error) {
	if bytes := v.views.Log.Bytes(); bytes > most && v.isBehind() {
		return bytes, nil
	}
	rest, err := partition.Retry(v.views.Log, func() (remaining, error) { return v.tryRemaining(ctx, most) })
	return rest.bytes, err
}

// remaining is what isn't measured of a text.
type remaining struct {
	known int64 // the length of the text that is measured
	bytes int64 // about how many bytes of the log are not
}

// remaining measures nothing.
func (v *View) remaining(ctx context.Context) (remaining, error) {
	return partition.Retry(v.views.Log, func() (remaining, error) { return v.tryRemaining(ctx, v.views.opts.MeasureAtOnce) })
}

// tryRemaining takes no close look at further segments once it has found more than most bytes.
func (v *View) tryRemaining(ctx context.Context, most int64) (rest remaining, err error) {
	if err := v.views.Log.AwaitTransactions(ctx); err != nil {
		return rest, err
	}
	if err := v.mu.Lock(ctx); err != nil {
		return rest, err
	}
	defer v.mu.Unlock()
	v.updateFixed()
	if err := v.updateSegments(); err != nil {
		return rest, err
	}
	if v.selection != nil && v.selection.byTime() {
		segment.LoadTimestamps(v.segments, timelimit.Of(lookTime))
	}
	toRead := int64(0) // to find out whether segments are selected
	rest.known = v.endOf(v.gapless)
	for i := v.gapless; i < len(v.pieces); i++ {
		p := &v.pieces[i]
		if p.final {
			rest.known += p.size
			continue
		}
		if p.text == nil && v.selection != nil {
			toRead += v.selection.bytesToRead(p.seg)
		}
		if p.text == nil && (rest.bytes > most || toRead > v.views.opts.MeasureAtOnce) {
			rest.bytes += p.seg.Size()
			continue
		}
		if err := v.addRemaining(ctx, p, &rest); err != nil {
			return rest, err
		}
	}
	return rest, nil
}

// addRemaining adds what isn't measured of a piece.
func (v *View) addRemaining(ctx context.Context, p *piece, rest *remaining) error {
	if err := v.setText(ctx, p); err != nil {
		return err
	}
	readable, err := p.text.readable()
	if err != nil {
		return err
	}
	p.text.loadNewest(readable)
	known, bytes, err := p.text.behind(readable)
	rest.known += known
	rest.bytes += bytes
	return err
}

// behind returns the length of the text that is measured, and about how many bytes of the segment are
// not. A selection may end before the segment does.
func (t *segmentText) behind(readable int64) (text, bytes int64, err error) {
	end, whole := t.end(readable)
	if whole {
		return end.Text, 0, nil
	}
	if t.selection != nil && t.selection.To < t.seg.Next() {
		if readable, err = t.seg.SeekOffset(t.selection.To); err != nil {
			return 0, 0, err
		}
	}
	return end.Text, max(readable-end.Position, 0), nil
}

// expansion is how many bytes of text a decompressed byte can have at most, unless a schema adds names.
var expansion = [format.Count]int64{
	format.Values:  1,
	format.JSONL:   int64(len(`\u0000`)),
	format.TSV:     int64(len(`\x00`)),
	format.Decoded: int64(len(`\u0000`)),
	format.Rows:    int64(len(`\u0000`)),
}

// announced returns a size for a text that isn't measured.
func (v *View) announced(rest remaining) int64 { return 2*(rest.known+v.estimate(rest.bytes)) + 1 }

// Estimate returns the likely length of the text, without the margin of Announce.
func (v *View) Estimate(ctx context.Context) (_ int64, err error) {
	rest := remaining{bytes: v.views.Log.Bytes()}
	if !v.isBehind() {
		rest, err = v.remaining(ctx)
	}
	return rest.known + int64(v.TextPerByte()*float64(rest.bytes)), err
}

// TextPerByte returns the likely length of the text for a byte of the log.
func (v *View) TextPerByte() float64 {
	likely, _ := v.samples.perByte(v.views.Log, v.format.Format)
	return likely
}

// estimate returns a length that the text of a part of the log hardly exceeds. The samples may have missed
// a batch that expands a lot, so there is always room for one.
func (v *View) estimate(bytes int64) int64 {
	log, f := v.views.Log, v.format.Format
	_, perByte := v.samples.perByte(log, f)
	most := perByte*float64(bytes) + float64(log.Shared.Segments.Budget.Size()*expansion[f])
	return int64(min(most, math.MaxInt64/4))
}
