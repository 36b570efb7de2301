package sources

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// Cluster is the source for a cluster.
type Cluster struct {
	store   *remote.Store
	catalog catalog
	// listed has the topics of the last listing. That keeps them up to date with one request, not one for each.
	listed map[string]*remote.Topic
}

// NewCluster returns the source for some topics of a cluster. budget limits the memory to decompress batches.
func NewCluster(store *remote.Store, topics search.Topics, budget *batch.Budget) *Cluster {
	return &Cluster{store, newCatalog(topics, budget), map[string]*remote.Topic{}}
}

// Readers implements search.Source.
func (*Cluster) Readers() int { return fetchers() }

// Partitions implements search.Source.
func (c *Cluster) Partitions(ctx context.Context) ([]search.Partition, error) {
	names, err := c.catalog.names(func() ([]string, error) {
		clear(c.listed)
		for _, t := range c.store.Topics(ctx) {
			c.listed[t.Name()] = t
		}
		return slices.Collect(maps.Keys(c.listed)), nil
	})
	if err != nil {
		return nil, err
	}
	var parts []*remote.Partition
	for _, name := range names {
		switch t, err := c.topic(ctx, name); {
		case err == nil:
			parts = append(parts, t.Partitions()...)
		case !errors.Is(err, logstore.ErrUnknownTopic):
			return nil, unavailableIf(err, remote.ErrTimeout)
		}
	}
	all := make([]search.Partition, len(parts))
	for i, end := range c.store.Ends(ctx, parts) {
		all[i] = c.catalog.partition(parts[i].TopicPartition().Topic, end, clusterFetcher{parts[i]})
	}
	return all, nil
}

func (c *Cluster) topic(ctx context.Context, name string) (*remote.Topic, error) {
	if t := c.listed[name]; t != nil && !t.Deleted() {
		return t, nil
	}
	return c.store.Topic(ctx, name)
}

type clusterFetcher struct{ p *remote.Partition }

// OffsetForTime implements fetcher.
func (f clusterFetcher) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	offset, err := f.p.OffsetForTime(ctx, timestamp)
	if errors.Is(err, remote.ErrTimeout) || errors.Is(err, remote.ErrDenied) { // these lack the partition's name
		err = fmt.Errorf("%s: %w", f.p.Name(), err)
	}
	return offset, unavailableIf(err, remote.ErrTimeout)
}

// Fetch implements fetcher.
func (f clusterFetcher) Fetch(ctx context.Context, offset int64, maxBytes int) (remote.FetchHeader, []byte, error) {
	header, batches, err := f.p.Fetch(ctx, offset, maxBytes)
	return header, batches, unavailableIf(err, remote.ErrTimeout)
}
