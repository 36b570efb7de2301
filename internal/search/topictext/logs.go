package topictext

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/cutoff"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

var errDeleted = fmt.Errorf("the topic or its first %w", layout.ErrDeleted)

// log is a partition of a text. A new one is appended, so each keeps its index.
type log struct {
	// Bounds are those of the latest snapshot.
	source.Bounds
	// format has the schemas of the first snapshot, so that no line ever changes.
	format format.Formatter
	// The selected records are from the offset from up to to, if isResolved is set.
	from, to   int64
	isResolved bool
	// latest is nil unless the text has a state.
	latest *search.OffsetSet
}

// offsets has an offset for each log of a text. It lacks those that were added later. Nobody changes it once it is shared.
type offsets []int64

func (o offsets) of(log int) int64 {
	if log < len(o) {
		return o[log]
	}
	return 0
}

// A snapshot is where the logs have ended at one moment.
type snapshot struct {
	ends  offsets
	parts []source.Partition
	// modified is when the newest log was changed.
	modified time.Time
	// taken is when the source has answered, and took how long that has needed.
	taken time.Time
	took  time.Duration
}

// Cleanings returns the sum of those of all partitions. The text must be open.
func (t *Text) Cleanings() (sum int64) {
	for _, p := range t.latest.Load().parts {
		sum += p.Cleanings()
	}
	return sum
}

// KeptCheck returns a function that asks HasKept of all partitions, for the ends that the text has now. The text must be open.
func (t *Text) KeptCheck() func(context.Context) (bool, error) {
	latest := t.latest.Load()
	return func(ctx context.Context) (bool, error) {
		if t.state != nil { // its read fails if a record is gone
			return true, nil
		}
		for i, p := range latest.parts {
			if hasKept, err := p.HasKept(ctx, latest.ends[i]); !hasKept || err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

// ends returns those of the latest snapshot.
func (t *Text) ends() offsets { return t.latest.Load().ends }

// ModTime returns when the newest log was changed, as of the latest snapshot.
func (t *Text) ModTime() time.Time {
	if latest := t.latest.Load(); latest != nil {
		return latest.modified
	}
	return t.first.ModTime()
}

// refresh takes a snapshot, and so finds the records and the partitions that are new.
func (t *Text) refresh(ctx context.Context, isOpening bool) error {
	if t.state != nil {
		return nil
	}
	if err := t.all.AwaitWriters(ctx, t.topic()); err != nil {
		return err
	}
	begun := time.Now()
	all, err := t.all.Source.Bounds(ctx, t.topic(), t.times.IsStable, isOpening)
	if errors.Is(err, logstore.ErrUnknownTopic) || t.first.Deleted() {
		return errDeleted
	}
	if err != nil {
		return err
	}
	if err := t.checkLogs(); err != nil {
		return err
	}
	latest := &snapshot{taken: time.Now(), took: time.Since(begun)}
	t.update(all)
	for _, l := range t.logs {
		latest.ends = append(latest.ends, l.End)
		latest.parts = append(latest.parts, l.Partition)
		if modified := l.ModTime(); modified.After(latest.modified) {
			latest.modified = modified
		}
	}
	t.firstSnapshot = cmp.Or(t.firstSnapshot, latest)
	t.latest.Store(latest)
	return nil
}

// refreshUnlessJustDone is like refresh. But in half a round trip, no program on this machine can have added a record.
func (t *Text) refreshUnlessJustDone(ctx context.Context) error {
	latest := t.latest.Load()
	if latest != nil && t.all.Info.Slow() && time.Since(latest.taken) < min(latest.took/2, 100*time.Millisecond) {
		return nil
	}
	return t.refresh(ctx, latest == nil)
}

// update takes over new bounds.
func (t *Text) update(all []source.Bounds) {
	known := make(map[uint32]int, len(t.logs))
	for i, l := range t.logs {
		known[l.ID()] = i
	}
	for _, b := range all {
		i, isKnown := known[b.ID()]
		if !isKnown {
			t.logs = append(t.logs, log{Bounds: b, format: b.Formatter(t.format)})
			continue
		}
		old := t.logs[i].Bounds
		b.End = max(b.End, old.End)
		b.Truncation = old.Truncation // checkLogs moves it on
		t.logs[i].Bounds = b
	}
}

// checkLogs returns an error if offsets of the text may now have other records.
func (t *Text) checkLogs() error {
	for i := range t.logs {
		l := &t.logs[i]
		if l.Deleted() {
			return fmt.Errorf("%s: %w", l.Name(), layout.ErrDeleted)
		}
		if err := l.Truncation.CheckCommits(l.Name(), l.End); err != nil {
			return err
		}
		end, last := l.Truncation.After(l.End)
		if end < l.End {
			return fmt.Errorf("%s has lost its records from offset %d on, as in an unclean election: open the file again: %w", l.Name(), end, syscall.ESTALE)
		}
		l.Truncation = last
	}
	return nil
}

// eachLog calls f for all logs, several at a time.
func (t *Text) eachLog(ctx context.Context, f func(context.Context, *log) error) error {
	return t.eachLogAtOnce(ctx, 64, f) // each may hold a whole fetch
}

// eachLogAtOnce is like eachLog, with a limit for the calls that wait for a cluster at a time.
func (t *Text) eachLogAtOnce(ctx context.Context, most int, f func(context.Context, *log) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(max(t.all.Info.Readers, min(t.all.Info.SmallReads, most)))
	for i := range t.logs {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return f(ctx, &t.logs[i])
		})
	}
	return g.Wait()
}

// resolve finds the offsets of the selected times.
func (t *Text) resolve(ctx context.Context) error {
	if !slices.ContainsFunc(t.logs, func(l log) bool { return !l.isResolved }) {
		return nil
	}
	if t.hasGrace() {
		return t.eachLog(ctx, t.resolveLog)
	}
	return t.eachLogAtOnce(ctx, 256, t.resolveLog) // they share requests, and hardly ever fetch
}

func (t *Text) resolveLog(ctx context.Context, l *log) (err error) {
	if l.isResolved {
		return nil
	}
	only := t.times
	if t.hasGrace() {
		state := source.State{Reader: t.all.Source.NewReader(l.Partition, source.FillsCache), End: l.End}
		if only, err = cutoff.Narrow(ctx, state, only, *t.all.Grace); err != nil {
			return err
		}
	}
	l.from, l.to, err = t.all.Source.Offsets(ctx, l.Bounds, t.format, only)
	l.isResolved = err == nil
	return err
}

func (t *Text) hasGrace() bool { return cutoff.HasGrace(t.times, t.all.Grace) }

// ownText returns the bounds and the selection of the partition's own text with the same lines.
func (t *Text) ownText(ctx context.Context, l *log) (source.Bounds, view.Selection, error) {
	bounds, only := l.Bounds, t.times
	if !t.hasGrace() {
		return bounds, only, nil
	}
	err := t.resolveLog(ctx, l)
	bounds.End = min(bounds.End, l.to)
	only.To = l.to
	return bounds, only, err
}

// ranges returns what a merge reads between two offsets of each log. It returns nil if that is nothing.
func (t *Text) ranges(ctx context.Context, from, to offsets) ([]search.Range, error) {
	if err := t.resolve(ctx); err != nil {
		return nil, err
	}
	all := make([]search.Range, len(to))
	isEmpty := true
	for i := range all {
		l := &t.logs[i]
		all[i] = search.Range{Format: l.format, From: max(from.of(i), l.from), To: min(to[i], l.to), Only: l.latest}
		if all[i].From < all[i].To {
			all[i].Log = t.all.Source.NewReader(l.Partition, t.caching())
			isEmpty = false
		}
	}
	if isEmpty {
		return nil, nil
	}
	return all, nil
}

func (t *Text) caching() source.Caching {
	switch {
	case t.isLatest: // it has read the topic before, and wants just those records
		return source.TakesOldCache
	case t.index.end == 0 && !t.size.isTold: // most programs that need no size read straight through, and caching takes time
		return source.SkipsCache
	}
	return source.FillsCache
}

// Watch calls grown whenever the logs have more records than at the last call, or at first than in the latest snapshot. It returns
// when the context ends. It also calls grown for an error, because the reader must come across it, and then goes on.
func (t *Text) Watch(ctx context.Context, grown func()) {
	const failed = -1
	if t.isLatest {
		return
	}
	latest := t.latest.Load()
	var last int64
	for _, end := range latest.ends {
		last += end
	}
	for took := latest.took; timelimit.Sleep(ctx, search.PauseAfter(took)) == nil; {
		begun := time.Now()
		all, err := t.all.Source.Bounds(ctx, t.topic(), t.times.IsStable, false)
		took = time.Since(begun)
		var sum int64
		for _, b := range all {
			sum += b.End
		}
		if err != nil {
			sum = failed
		}
		if sum != last {
			grown()
		}
		last = sum
	}
}
