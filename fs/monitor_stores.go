package fs

import (
	"context"
	"time"

	"klogfs/internal/source/activity"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

func (s localStore) sample(ctx context.Context, sample *activity.Sample) time.Time {
	sample.Kind = activity.LogDir
	if s.Writable() {
		c := s.Cleaner()
		kept := c.KeptBytes.Load() // first, because the cleaner adds to it last
		sample.Kind, sample.Cleaner = activity.Store, &activity.Cleaner{Passes: c.Passes.Load(), FreedBytes: c.ReadBytes.Load() - kept}
	}
	parts := s.Store.Partitions()
	begun := time.Now()
	sample.Partitions = make([]activity.Partition, 0, len(parts))
	for _, p := range parts {
		if ctx.Err() != nil {
			break
		}
		sample.Partitions = append(sample.Partitions, samplePartition(p))
	}
	return begun
}

func samplePartition(p *logstore.Partition) activity.Partition {
	tp, log := p.TopicPartition(), p.Files()
	s := activity.Partition{Topic: tp.Topic, Number: tp.Partition, ID: p.ID(), End: activity.Unknown, Bytes: activity.Unknown, AddedBytes: activity.Unknown}
	if !log.IsReady() {
		s.Recovery = new(log.Progress())
		return s
	}
	_ = log.Poll() // Offline has the error
	if err := p.Offline(); err != nil {
		s.Offline = err.Error()
		return s
	}
	s.End, s.Bytes, s.AddedBytes, s.CorruptBatches = p.EndOffset(), p.Bytes(), log.AddedBytes(), p.CorruptBatches()
	s.Cleaning = p.Cleaning()
	s.CleanedTo, _ = log.Dir.Cleaned(tp)
	if err := p.Uncleanable(); err != nil {
		s.Uncleanable = err.Error()
	}
	return s
}

func (s localStore) allCommits(ctx context.Context) (map[string]map[logstore.TopicPartition]int64, error) {
	if err := s.AwaitGroups(ctx); err != nil {
		return nil, err
	}
	return s.GroupOffsets()
}

func (s clusterStore) sample(ctx context.Context, sample *activity.Sample) time.Time {
	sample.Kind = activity.Cluster
	var parts []*remote.Partition
	for _, t := range s.Topics(ctx) {
		parts = append(parts, t.Partitions()...)
	}
	begun := time.Now()
	for i, log := range s.DescribeLogs(ctx, parts) {
		tp := parts[i].TopicPartition()
		p := activity.Partition{Topic: tp.Topic, Number: tp.Partition, ID: parts[i].ID(), End: log.End, Bytes: log.Bytes, AddedBytes: activity.Unknown}
		if log.Err != nil {
			p.Offline = log.Err.Error()
		}
		sample.Partitions = append(sample.Partitions, p)
	}
	if cause := s.Status().Error; cause != "" {
		sample.Problems = append(sample.Problems, cause)
	}
	return begun
}

func (s clusterStore) allCommits(ctx context.Context) (map[string]map[logstore.TopicPartition]int64, error) {
	return s.GroupOffsets(ctx)
}
