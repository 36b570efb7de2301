package remote

import (
	"context"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/logstore"
)

func (s *Store) sampleLogs(ctx context.Context, sample *activity.Sample) time.Time {
	sample.Kind = activity.Cluster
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
	}
	return begun
}

// Newest implements source.Sampler.
func (s *Store) Newest(ctx context.Context, tp logstore.TopicPartition) ([]activity.Record, error) {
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
