package local

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/status"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

func (s *Store) describe(st *tree.Status) {
	for _, dir := range s.UsageOf(s.Shows) {
		st.Recovering += dir.Recovering
		st.Segments += dir.Segments
		st.Bytes += dir.Bytes
		st.CorruptBatches += dir.CorruptBatches
		if dir.Full {
			st.DiskFull = append(st.DiskFull, dir.Path)
		}
		if dir.Unreadable != nil {
			st.UnreadableLogDirs = append(st.UnreadableLogDirs, tree.UnreadableLogDir{LogDir: location.Show(dir.Path), Error: dir.Unreadable.Error()})
		}
	}
	st.NodeID, st.LogDirs, st.Ignored = s.NodeID(), location.ShowAll(s.LogDirs()), s.Ignored()
	for i := range st.Ignored {
		st.Ignored[i].LogDir = location.Show(st.Ignored[i].LogDir)
	}
	st.Warming, st.Sizing, st.Retention, st.Compaction = s.Warming(), s.Sizing(), s.LastRetention(), s.LastCompaction()
	st.Stopped = s.IsStopped()
	st.AcceptLoss = s.AcceptsLoss()
	st.CleanupWaits = tree.CleanupWaitsOf(s.withoutHidden(s.WaitingTopics()))
	if st.Recovering > 0 {
		_, read := s.Recovery()
		st.Recovery = &read
	}
	if s.only != nil {
		s.narrowStatus(st)
	}
	if s.Endpoint != nil {
		st.Listen = s.Endpoint.Listening()
	}
	if s.Can.Mirror != nil {
		st.Mirror = &s.Can.Mirror().Summary
	}
}

// Status implements source.Keeper.
func (s *Store) Status() (st tree.Status, _ error) {
	s.describe(&st)
	return st, nil
}

// RunPass implements source.Keeper.
func (s *Store) RunPass(ctx context.Context, command string) error {
	name, patterns, _ := strings.Cut(command, " ")
	name = strings.ToLower(name)
	if name != "clean" && name != "compact" {
		return fmt.Errorf("unknown command %q, use clean or compact: %w", command, syscall.EINVAL)
	}
	topics := source.Topics(strings.Fields(patterns))
	if err := s.checkTopics(topics); err != nil {
		return err
	}
	has := func(topic string) bool { return s.Shows(topic) && (len(topics) == 0 || topics.Has(topic)) }
	if name == "clean" {
		pass, err := s.ApplyRetentionToTopics(has)
		s.askedRetention.Store(&pass)
		return err
	}
	summary, err := s.CompactTopics(ctx, has)
	s.askedCompaction.Store(&summary)
	return err
}

// MeasureSizes implements source.Keeper.
func (s *Store) MeasureSizes(ctx context.Context) (int64, error) {
	return s.MeasureSizesOf(ctx, s.Shows)
}

// checkTopics returns an error for a malformed pattern, and for a name that no topic has.
func (s *Store) checkTopics(topics source.Topics) error {
	if err := topics.Validate(); err != nil {
		return fmt.Errorf("%w: %w", err, syscall.EINVAL)
	}
	for _, name := range topics {
		if source.IsPattern(name) {
			continue
		}
		if _, err := s.Store.Topic(name); err != nil || !s.Shows(name) {
			return fmt.Errorf("there is no topic %q: %w", name, syscall.EINVAL)
		}
	}
	return nil
}

// LogSizes implements source.Keeper.
func (s *Store) LogSizes(has func(topic string) bool) ([]partition.Status, error) {
	parts := slices.DeleteFunc(slices.Clone(s.Store.Partitions()), func(p *logstore.Partition) bool { return !has(p.TopicPartition().Topic) })
	return logSizes(parts), nil
}

func logSizes(parts []*logstore.Partition) (all []partition.Status) {
	for _, p := range parts {
		tp := p.TopicPartition()
		all = append(all, partition.Status{
			Topic: tp.Topic, Partition: tp.Partition, LogDir: location.Show(p.LogDir()), Bytes: p.Bytes(), CorruptBatches: p.CorruptBatches(),
		})
	}
	return all
}

func (s *Store) sampleLogs(ctx context.Context, sample *activity.Sample) time.Time {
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
	if s.Can.Mirror != nil {
		addMirror(sample, s.Can.Mirror())
	}
	return begun
}

func samplePartition(p *logstore.Partition) activity.Partition {
	tp, log := p.TopicPartition(), p.Log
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
	if s.CleanedTo > s.End { // as in a copy, where nothing is known to be clean
		s.CleanedTo = 0
	}
	if err := p.Uncleanable(); err != nil {
		s.Uncleanable = err.Error()
	}
	return s
}

func (s *Store) allCommits(ctx context.Context) (map[string]map[naming.TopicPartition]int64, error) {
	if err := s.AwaitGroups(ctx); err != nil {
		return nil, err
	}
	return s.GroupOffsets()
}

func addMirror(s *activity.Sample, mirror *status.Status) {
	s.Kind, s.Mirror = activity.Mirror, &mirror.Summary
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if copied, ok := mirror.Partitions[naming.TopicPartition{Topic: p.Topic, Partition: p.Number}.String()]; ok {
			p.Mirror = &copied
		}
	}
}

// Newest implements source.Sampler.
func (s *Store) Newest(ctx context.Context, tp naming.TopicPartition) ([]activity.Record, error) {
	p, err := s.Partition(ctx, tp)
	if err != nil {
		return nil, err
	}
	return source.Newest(ctx, p, p.Locate)
}
