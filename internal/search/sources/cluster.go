package sources

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/remote"
	"klogfs/internal/search"
	"klogfs/logstore"
)

// fetchers returns how many parts of a cluster are read at a time. Most of them wait for the network.
func fetchers() int { return max(16, 2*runtime.GOMAXPROCS(0)) }

// catalog finds the names of the selected topics of a cluster.
type catalog struct {
	topics search.Topics
	all    []string
	listed time.Time
}

// names returns the topics that may exist, sorted. If there are patterns, it calls list, but not each time: a cluster can
// have very many topics.
func (c *catalog) names(list func() ([]string, error)) (_ []string, err error) {
	const maxAge = 2 * time.Second
	if slices.ContainsFunc(c.topics, search.IsPattern) && time.Since(c.listed) > maxAge {
		if c.all, err = list(); err != nil {
			return nil, err
		}
		c.listed = time.Now()
	}
	names := slices.DeleteFunc(slices.Concat(c.all, c.topics), func(name string) bool {
		return logstore.ValidateTopic(name) != nil || !c.topics.Has(name)
	})
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Cluster is the source for a cluster.
type Cluster struct {
	store   *remote.Store
	catalog catalog
	budget  *batch.Budget
}

// NewCluster returns the source for some topics of a cluster. budget limits the memory to decompress batches.
func NewCluster(store *remote.Store, topics search.Topics, budget *batch.Budget) *Cluster {
	return &Cluster{store, catalog{topics: topics}, budget}
}

// Readers implements search.Source.
func (*Cluster) Readers() int { return fetchers() }

// Partitions implements search.Source.
func (c *Cluster) Partitions(ctx context.Context) (all []search.Partition, _ error) {
	names, err := c.catalog.names(func() (names []string, _ error) {
		for _, t := range c.store.Topics(ctx) {
			names = append(names, t.Name())
		}
		return names, nil
	})
	if err != nil {
		return nil, err
	}
	var parts []*remote.Partition
	for _, name := range names {
		switch t, err := c.store.Topic(ctx, name); {
		case err == nil:
			parts = append(parts, t.Partitions()...)
		case !errors.Is(err, logstore.ErrUnknownTopic):
			return nil, unavailableIf(err, remote.ErrTimeout)
		}
	}
	for i, end := range c.store.Ends(ctx, parts) {
		p := newPartition(clusterLog{parts[i], c.budget}, parts[i].TopicPartition(), end)
		p.Truncation = parts[i].LastTruncation()
		all = append(all, p)
	}
	return all, nil
}

func newPartition(log search.Log, tp logstore.TopicPartition, end remote.End) search.Partition {
	p := search.Partition{Log: log, TopicPartition: tp, TopicID: end.TopicID, End: end.Offset}
	if end.Temporary {
		p.Err = fmt.Errorf("%s is %w: %s", tp, search.ErrUnavailable, end.Error)
	} else if end.Error != "" {
		p.Err = fmt.Errorf("%s: %s", tp, end.Error)
	}
	return p
}

// unavailableIf adds search.ErrUnavailable to an error with a cause.
func unavailableIf(err, cause error) error {
	if errors.Is(err, cause) {
		return fmt.Errorf("the cluster is %w: %w", search.ErrUnavailable, err)
	}
	return err
}

type clusterLog struct {
	p      *remote.Partition
	budget *batch.Budget
}

// LogStartOffset implements search.Log.
func (l clusterLog) LogStartOffset(ctx context.Context) (int64, error) {
	offset, err := l.p.LogStartOffset(ctx)
	return offset, unavailableIf(err, remote.ErrTimeout)
}

// OffsetForTime implements search.Log.
func (l clusterLog) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	offset, err := l.p.OffsetForTime(ctx, timestamp)
	return offset, unavailableIf(err, remote.ErrTimeout)
}

// Read implements search.Log.
func (l clusterLog) Read(ctx context.Context, only logstore.Selection, size int) (search.Part, error) {
	batches, next, err := l.p.Fetch(ctx, only.From, size)
	return fetchedPart(ctx, l.p.TopicPartition(), only, batches, next, l.budget), unavailableIf(err, remote.ErrTimeout)
}

// fetchedPart returns the part for some complete batches.
func fetchedPart(ctx context.Context, tp logstore.TopicPartition, only logstore.Selection, batches []byte, next int64, budget *batch.Budget) search.Part {
	decode := func(yield func(*batch.Records, error) bool) {
		d := batch.NewDecodingFor(ctx)
		defer d.Release()
		d.Decoder.Budget, d.Decoder.Expect = budget, 0
		for h, b := range batch.All(batches) {
			if only.ExcludesBatch(h) {
				continue
			}
			err := d.Decoder.Decode(b, &d.Records)
			if err != nil {
				err = fmt.Errorf("%s: batch at offset %d: %w", tp, h.BaseOffset, err)
			}
			if !yield(&d.Records, err) {
				return
			}
		}
	}
	return search.Part{Next: next, Bytes: int64(len(batches)), Batches: decode}
}
