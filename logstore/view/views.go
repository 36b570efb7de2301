package view

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync/atomic"

	"klogfs/internal/base/lru"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// Options apply to the views of all logs of a store.
type Options struct {
	// SkipCorrupt makes readers skip damaged batches. Otherwise they return an error there.
	SkipCorrupt bool
	// CacheDir is the directory for the text indexes of a broker's logs. If it is empty, these indexes are
	// not saved. It also has the histories of a broker's logs; see View.Numbering.
	CacheDir string
	// Schemas may be nil.
	Schemas format.Registry
	// MeasureAtOnce is how many bytes of a log Announce measures.
	MeasureAtOnce int64
	// Refresh finds out whether a broker has deleted a partition.
	Refresh func(naming.TopicPartition)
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
	selections lru.Cache[selectionKey, *View]
}

// measureAtOnce is the default of Options.MeasureAtOnce. Measuring that much takes less than 100 ms.
const measureAtOnce = 64 << 20

// NewOptions returns options to fill in.
func NewOptions() *Options {
	return &Options{
		MeasureAtOnce: measureAtOnce,
		cores:         make(chan struct{}, runtime.GOMAXPROCS(0)),
		selections:    lru.NewShared[selectionKey, *View](selectionsMemory),
	}
}

// Views has the views of one log.
type Views struct {
	// Log is the log.
	Log *partition.Log

	opts       *Options
	formatters format.Formatters
	texts      texts
	// plain has the formats that don't depend on schemas, and decoding the others. That is replaced when a schema
	// appears that was missing. Open readers keep the old one.
	plain    viewSet
	decoding atomic.Pointer[decodingSets]
	// wanted is set when somebody has looked at a view of our own log that appends don't measure. Then all
	// views are measured in the background. measuring is set meanwhile, and grown is how many bytes were
	// appended since.
	wanted, measuring atomic.Bool
	grown             atomic.Int64
	// replaced is how many segments were cleaned or truncated since the log was opened.
	replaced atomic.Int64
	// watch is nil until a view is asked for its numbering. updating is full while it is opened or updated.
	watch    atomic.Pointer[lossWatch]
	updating chan struct{}
}

// decodingSets has the views with the same schemas.
type decodingSets struct {
	schemas    format.Schemas
	json, rows viewSet
}

// viewSet has the views of all records in two formats, which are estimated from the same samples. The second format
// measures the first one.
type viewSet struct {
	of      *Views
	formats [2]format.Formatter
	views   [2]atomic.Pointer[View] // nil until they are used
	samples samples
}

func (s *viewSet) init(v *Views, first, second format.Formatter) {
	s.of, s.formats, s.samples.format = v, [2]format.Formatter{first, second}, second
}

// view returns the view of the current generation. Open readers keep an older one.
func (s *viewSet) view(f format.Format) *View {
	i := 0
	if s.formats[0].Format != f {
		i = 1
	}
	for {
		old, current := s.views[i].Load(), s.of.generation(0)
		if old != nil && old.generation == current {
			return old
		}
		v := &View{views: s.of, format: s.formats[i], samples: &s.samples, generation: current, mu: locks.NewTurn[locks.ViewMu]()}
		if s.views[i].CompareAndSwap(old, v) {
			if old != nil {
				old.dropRetired()
			}
			return v
		}
	}
}

// New returns the views of the log that newLog returns.
func New(opts *Options, newLog func(partition.Observer) *partition.Log) *Views {
	v := &Views{opts: opts, updating: make(chan struct{}, 1)}
	v.texts.views = v
	v.Log = newLog(&v.texts)
	v.formatters = format.NewFormatters(v.Log.TopicPartition(), opts.Schemas, opts.SkipCorrupt)
	v.plain.init(v, v.Formatter(format.Values), v.Formatter(format.TSV))
	return v
}

// Formatter returns the formatter for a format, with the current schemas.
func (v *Views) Formatter(f format.Format) format.Formatter { return v.formatters.Formatter(f) }

// View returns the view of all records in a format, with the current schemas. Its text has no gaps.
func (v *Views) View(f format.Format) *View {
	if !f.Decodes() {
		return v.plain.view(f)
	}
	sets := v.currentSets()
	if f == format.Rows {
		return sets.rows.view(f)
	}
	return sets.json.view(f)
}

func (v *Views) currentSets() *decodingSets {
	for {
		old, current := v.decoding.Load(), v.Formatter(format.Decoded)
		if old != nil && old.schemas == current.Schemas {
			return old
		}
		sets := &decodingSets{schemas: current.Schemas}
		sets.json.init(v, current.In(format.JSONL), current)
		sets.rows.init(v, current.In(format.Rows), current.In(format.Rows))
		if v.decoding.CompareAndSwap(old, sets) {
			return sets
		}
	}
}

// isOutdated reports whether new readers get other schemas than a formatter has.
func (v *Views) isOutdated(f format.Formatter) bool {
	return f.Schemas != nil && f.Schemas != v.decoding.Load().schemas
}

// Remaining returns how many bytes of the log are not measured in all formats.
func (v *Views) Remaining(ctx context.Context) (most int64, err error) {
	for f := range format.Count {
		rest, err := v.View(f).remaining(ctx)
		if err != nil {
			return 0, err
		}
		most = max(most, rest.bytes)
	}
	return most, nil
}

// Measure measures the text of the log in all formats, and returns the first error. Only one of them needs a registry.
func (v *Views) Measure(ctx context.Context) (first error) {
	for _, f := range []format.Format{format.Decoded, format.JSONL, format.TSV, format.Values, format.Rows} { // see Format.Measures
		view := v.View(f)
		g := view.newGoal(wholeText)
		g.wantsOthers = true
		_, err := view.size(ctx, g)
		first = cmp.Or(first, err)
	}
	return first
}

// grownBytes is how much our own log grows before its text is measured in the background. It is half of what Announce
// measures of any view.
const grownBytes = measureAtOnce / decodingCost / 2

// keepMeasured lets the text of our own log be measured in the background whenever the log has grown, so
// that the views keep exact sizes. With now, it begins at once.
func (v *Views) keepMeasured(now bool) {
	v.wanted.Store(v.Log.Env.Own)
	if now {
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
	if w := v.watch.Load(); w != nil {
		w.close()
	}
	var first error
	for _, t := range v.texts.all() {
		if err := t.trySave(); first == nil {
			first = err
		}
	}
	return first
}
