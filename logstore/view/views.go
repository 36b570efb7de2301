package view

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync/atomic"

	"klogfs/logstore/cache"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// Options apply to the views of all logs of a store.
type Options struct {
	// SkipCorrupt makes readers skip damaged batches. Otherwise they return an error there.
	SkipCorrupt bool
	// CacheDir is the directory for the text indexes of a broker's logs, and for those of committed records.
	// If it is empty, these indexes are not saved.
	CacheDir string
	// MeasureAtOnce is how many bytes of a log Announce measures.
	MeasureAtOnce int64
	// Refresh finds out whether a broker has deleted a partition.
	Refresh func(layout.TopicPartition)
	// Background runs long tasks in the background, one after the other. A task must end with its context,
	// which ends when the store is closed.
	Background func(task func(context.Context))

	// Measured is how many bytes of logs were measured.
	Measured atomic.Int64

	// lookahead is how many bytes of memory all streams use to decode ahead.
	lookahead atomic.Int64
	// cores has an element for each run that is decoded now.
	cores chan struct{}

	// selections has the views of selections that were used last.
	selections *cache.Cache[selectionKey, *View]
}

// measureAtOnce is the default of Options.MeasureAtOnce. Measuring that much takes less than 100 ms.
const measureAtOnce = 64 << 20

// NewOptions returns options to fill in.
func NewOptions() *Options {
	return &Options{
		MeasureAtOnce: measureAtOnce,
		cores:         make(chan struct{}, runtime.GOMAXPROCS(0)),
		selections:    cache.New[selectionKey, *View](selectionsMemory),
	}
}

// Views has the views of one log.
type Views struct {
	// Log is the log.
	Log *partition.Log

	opts    *Options
	texts   texts
	samples samples
	// wanted is set when somebody has looked at a view of our own log that appends don't measure. Then all
	// views are measured in the background. measuring is set meanwhile, and grown is how many bytes were
	// appended since.
	wanted, measuring atomic.Bool
	grown             atomic.Int64
	byFormat          [format.Count]View
}

// New returns the views of the log that newLog returns.
func New(opts *Options, newLog func(partition.Observer) *partition.Log) *Views {
	v := &Views{opts: opts}
	v.texts.views = v
	v.Log = newLog(&v.texts)
	for f := range v.byFormat {
		v.byFormat[f].views, v.byFormat[f].format, v.byFormat[f].mu = v, format.Format(f), locks.NewTurn[locks.ViewMu]()
	}
	return v
}

// View returns the view of all records in a format.
func (v *Views) View(f format.Format) *View { return &v.byFormat[f] }

// Remaining returns how many bytes of the log are not measured in all formats.
func (v *Views) Remaining(ctx context.Context) (most int64, err error) {
	for f := range v.byFormat {
		rest, err := v.byFormat[f].remaining(ctx)
		if err != nil {
			return 0, err
		}
		most = max(most, rest.bytes)
	}
	return most, nil
}

// Measure measures the text of the log in all formats.
func (v *Views) Measure(ctx context.Context) error {
	for _, f := range []format.Format{format.JSONL, format.TSV, format.Values} { // JSONL measures the others, too
		if _, err := v.byFormat[f].SizeContext(ctx); err != nil {
			return err
		}
	}
	return nil
}

// grownBytes is how much our own log grows before its text is measured in the background.
const grownBytes = 32 << 20

// keepMeasured lets the text of our own log be measured in the background whenever the log has grown, so
// that the views keep exact sizes. It begins now if more bytes than Announce measures are left.
func (v *Views) keepMeasured(left int64) {
	v.wanted.Store(v.Log.Env.Own)
	if left > v.opts.MeasureAtOnce {
		v.measureGrown(grownBytes)
	}
}

// measureGrown is called when the log has grown by some bytes.
func (v *Views) measureGrown(bytes int64) {
	if !v.wanted.Load() || v.grown.Add(bytes) < grownBytes || !v.measuring.CompareAndSwap(false, true) {
		return
	}
	v.grown.Store(0)
	v.opts.Background(func(ctx context.Context) {
		defer v.measuring.Store(false)
		v.texts.awaitReaders(ctx)
		if err := v.Measure(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, layout.ErrClosed) && !errors.Is(err, layout.ErrDeleted) {
			v.Log.Env.Log.Warn("text not measured, sizes are estimated", slog.Any("cause", err))
		}
	})
}

// SaveTexts saves the text indexes for the next start. Call it before closing the log. It logs all errors,
// and returns the first one.
func (v *Views) SaveTexts() error {
	if v.Log.Deleted() || !v.Log.IsReady() {
		return nil
	}
	var first error
	for _, t := range v.texts.all() {
		if err := t.trySave(); first == nil {
			first = err
		}
	}
	return first
}
