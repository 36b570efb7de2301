package local

import (
	"context"
	"fmt"
	"strings"
	"syscall"

	"klogfs/internal/source/tree"
	"klogfs/logstore/partition"
)

func (s *Store) describe(st *tree.Status) {
	for _, dir := range s.Usage() {
		st.Segments += dir.Segments
		st.Bytes += dir.Bytes
		st.CorruptBatches += dir.CorruptBatches
	}
	st.NodeID, st.LogDirs, st.Ignored = s.NodeID(), s.LogDirs(), s.Ignored()
	st.Warming, st.Sizing, st.Retention, st.Compaction = s.Warming(), s.Sizing(), s.LastRetention(), s.LastCompaction()
	var read partition.Progress
	if st.Recovering, read = s.Recovery(); st.Recovering > 0 {
		st.Recovery = &read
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
func (s *Store) RunPass(ctx context.Context, name string) (err error) {
	switch strings.ToLower(name) {
	case "clean":
		_, err = s.ApplyRetention()
	case "compact":
		_, err = s.Compact(ctx)
	default:
		err = fmt.Errorf("unknown command %q, use clean or compact: %w", name, syscall.EINVAL)
	}
	return err
}

// LogSizes implements source.Keeper.
func (s *Store) LogSizes(has func(topic string) bool) (all []partition.Status, _ error) {
	for _, p := range s.Store.Partitions() {
		if tp := p.TopicPartition(); has(tp.Topic) {
			all = append(all, partition.Status{Topic: tp.Topic, Partition: tp.Partition, LogDir: p.LogDir(), Bytes: p.Bytes()})
		}
	}
	return all, nil
}
