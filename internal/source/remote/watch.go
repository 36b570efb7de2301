package remote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
)

// Watch implements source.Source.
func (s *Store) Watch(topics source.Topics) source.Watcher {
	return &watcher{s, fetched.NewCatalog(topics, s.budget), map[string]*Topic{}}
}

type watcher struct {
	s       *Store
	catalog *fetched.Catalog
	// listed has the topics of the last listing. That keeps them up to date with one request, not one for each.
	listed map[string]*Topic
}

// Logs implements source.Watcher.
func (w *watcher) Logs(ctx context.Context) ([]source.State, error) {
	names, err := w.catalog.Names(func() ([]string, error) {
		clear(w.listed)
		for _, t := range w.s.topics(ctx) {
			w.listed[t.name] = t
		}
		return slices.Collect(maps.Keys(w.listed)), nil
	})
	if err != nil {
		return nil, err
	}
	var parts []*Partition
	for _, name := range names {
		switch t, err := w.topic(ctx, name); {
		case err == nil:
			parts = append(parts, t.partitions()...)
		case !errors.Is(err, logstore.ErrUnknownTopic):
			return nil, fetched.UnavailableIf(err, source.ErrTimeout)
		}
	}
	all := make([]source.State, len(parts))
	for i, end := range w.s.ends(ctx, parts) {
		all[i] = w.catalog.State(parts[i].tp.Topic, end, fetcher{parts[i]})
	}
	return all, nil
}

func (w *watcher) topic(ctx context.Context, name string) (*Topic, error) {
	if t := w.listed[name]; t != nil && !t.Deleted() {
		return t, nil
	}
	return w.s.topic(ctx, name)
}

type fetcher struct{ p *Partition }

// OffsetForTime implements fetched.Fetcher.
func (f fetcher) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	offset, err := f.p.OffsetForTime(ctx, timestamp)
	if errors.Is(err, source.ErrTimeout) || errors.Is(err, source.ErrDenied) { // these lack the partition's name
		err = fmt.Errorf("%s: %w", f.p.Name(), err)
	}
	return offset, fetched.UnavailableIf(err, source.ErrTimeout)
}

// Fetch implements fetched.Fetcher.
func (f fetcher) Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, []byte, error) {
	header, batches, err := f.p.Fetch(ctx, offset, maxBytes)
	return header, batches, fetched.UnavailableIf(err, source.ErrTimeout)
}
