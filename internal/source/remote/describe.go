package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/base/metric"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/tree"
)

// status describes the store. It doesn't ask the cluster.
func (s *Store) status() tree.Cluster {
	st := tree.Cluster{
		Address: s.Name(), ID: s.client.ID(), TimeoutMs: s.opts.Timeout.Milliseconds(), CacheBytes: s.cache.size(), CacheLimit: s.opts.CacheBytes,
		Fetches: s.fetches.Load(), FetchedBytes: s.fetchedBytes.Load(), ProducedBatches: s.producedBatches.Load(),
		Quotas: s.client.Quotas(),
	}
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	st.Brokers = len(s.catalog.brokers)
	if s.catalog.unreachable != nil {
		st.Error = s.catalog.unreachable.Error()
	}
	return st
}

// collect sends the metrics. It doesn't ask the cluster.
func (s *Store) collect(to metric.To) {
	st, reachable := s.status(), int64(0)
	if st.Error == "" {
		reachable = 1
	}
	to.Gauge("klogfs_cluster_reachable", "0 if no broker answered the last request for metadata, otherwise 1.", reachable)
	to.Counter("klogfs_cluster_fetches_total", "Fetch requests sent to the cluster.", st.Fetches)
	to.Counter("klogfs_cluster_fetched_bytes_total", "Bytes of record batches fetched from the cluster.", st.FetchedBytes)
	to.Counter("klogfs_cluster_produced_batches_total", "Record batches that the cluster has acknowledged.", st.ProducedBatches)
	to.Gauge("klogfs_cluster_cache_bytes", "Size of the cache of fetched batches on disk.", st.CacheBytes)
	st.Quotas.Collect(to, "klogfs_cluster_quota_wait_seconds_total")
}

func (s *Store) sampleLogs(ctx context.Context, sample *activity.Sample) time.Time {
	sample.Kind = activity.Cluster
	sample.Quotas = s.client.Quotas()
	var parts []*Partition
	for _, t := range s.topics(ctx) {
		parts = append(parts, t.partitions()...)
	}
	begun := time.Now()
	for i, log := range s.describeLogs(ctx, parts) {
		tp := parts[i].TopicPartition()
		p := activity.Partition{Topic: tp.Topic, Number: tp.Partition, ID: parts[i].ID(), End: log.End, Bytes: log.Bytes, AddedBytes: activity.Unknown}
		if log.Err != nil {
			p.Offline = log.Err.Error()
		}
		sample.Partitions = append(sample.Partitions, p)
	}
	if cause := s.status().Error; cause != "" {
		sample.Problems = append(sample.Problems, cause)
	} else if err := s.sampleEndpoint(ctx, sample); err != nil {
		sample.Problems = append(sample.Problems, err.Error())
	}
	return begun
}

// sampleEndpoint adds what the cluster has sent, if it is klogfs serve.
func (s *Store) sampleEndpoint(ctx context.Context, sample *activity.Sample) error {
	s.catalog.mu.Lock()
	brokers := slices.Collect(maps.Values(s.catalog.brokers))
	s.catalog.mu.Unlock()
	if len(brokers) != 1 || s.isKafka.Load() {
		return nil
	}
	ctx, cancel := s.limit(ctx)
	defer cancel()
	state, err := s.client.ServeState(ctx, brokers[0])
	if err != nil || state == nil {
		s.isKafka.Store(err == nil)
		return err
	}
	var served activity.Served
	if err := json.Unmarshal(state, &served); err != nil {
		return fmt.Errorf("the state of klogfs serve: %w", err)
	}
	served.AddTo(sample)
	return nil
}

// Newest implements source.Sampler.
func (s *Store) Newest(ctx context.Context, tp naming.TopicPartition) ([]activity.Record, error) {
	p, err := s.partition(ctx, tp)
	if err != nil {
		return nil, err
	}
	found := false
	return source.Newest(ctx, p, func(ctx context.Context, offset int64) (source.Record, error) {
		if c, ok := s.located.Get(p.id); found && ok && c.has(offset) { // Locate would fetch the batch again
			return p.locateIn(ctx, c, offset)
		}
		r, err := p.Locate(ctx, offset)
		found = found || err == nil
		return r, err
	})
}
