package logstore

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/logstore/partition"
)

// MeasureSizes measures the text of all partitions in all formats, so that the sizes of their views are
// exact. If some can't be read, it measures the others. It returns how many bytes of the logs were measured.
func (s *Store) MeasureSizes(ctx context.Context) (int64, error) {
	return s.MeasureSizesOf(ctx, func(string) bool { return true })
}

// MeasureSizesOf is like MeasureSizes, for the topics that has selects.
func (s *Store) MeasureSizesOf(ctx context.Context, has func(topic string) bool) (int64, error) {
	parts, err := s.awaitPartitions(ctx)
	if err != nil {
		return 0, err
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *Partition) bool { return !has(p.TopicPartition().Topic) })
	p := sizing{before: s.views.Measured.Load()}
	for _, part := range parts {
		if behind, err := part.Remaining(ctx); err == nil { // else Measure returns the error
			p.total += behind
		}
	}
	s.sizing.Store(&p)
	defer s.sizing.Store(nil)
	errs := make([]error, len(parts))
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i, part := range parts {
		g.Go(func() error {
			if err := errors.Join(part.Offline(), part.Measure(ctx)); err != nil && ctx.Err() == nil {
				errs[i] = fmt.Errorf("measure %s: %w", part.Name(), err)
			}
			return ctx.Err()
		})
	}
	err = g.Wait()
	return s.views.Measured.Load() - p.before, errors.Join(append(errs, err)...)
}

// SaveSizes saves what was measured for the next start: next to the logs of a klogfs store, or in
// Options.CacheDir. Close does that, too, but only logs errors.
func (s *Store) SaveSizes() error {
	for _, part := range s.Partitions() {
		if err := part.SaveTexts(); err != nil {
			return fmt.Errorf("save the sizes of %s: %w", part.Name(), err)
		}
	}
	return nil
}

// sizing is the progress of MeasureSizes: what was measured before, and what was left to measure.
type sizing struct{ before, total int64 }

// Sizing returns the progress of MeasureSizes, or nil if it isn't running.
func (s *Store) Sizing() *partition.Progress {
	p := s.sizing.Load()
	if p == nil {
		return nil
	}
	return &partition.Progress{Bytes: min(s.views.Measured.Load()-p.before, p.total), Total: p.total}
}
