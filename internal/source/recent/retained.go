package recent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// mostRetained is how many answers of HaveRecordsSince are remembered.
const mostRetained = 1024

// HaveRecordsSince reports for each of some partitions whether it has a record at or after a time, in milliseconds since 1970.
// That time must be the start of the topic's retention, because a yes is used again for a while, as the newest records are.
func (r *Reader) HaveRecordsSince(ctx context.Context, topic string, partitions []int, since int64) ([]bool, error) {
	have := make([]bool, len(partitions))
	for i, n := range partitions {
		have[i] = r.isRetained(naming.TopicPartition{Topic: topic, Partition: int32(n)})
	}
	if !slices.Contains(have, false) {
		return have, nil
	}
	begun := time.Now()
	logs, err := r.logs(ctx, topic)
	if err != nil {
		return nil, err
	}
	var g errgroup.Group
	g.SetLimit(max(r.source.Info().SmallReads, r.source.Info().Readers, 1))
	for i, n := range partitions {
		if have[i] {
			continue
		}
		g.Go(func() (err error) {
			tp := naming.TopicPartition{Topic: topic, Partition: int32(n)}
			have[i], err = hasRecordSince(ctx, logs, tp, since)
			if have[i] {
				r.setRetained(tp, min(ageFactor*time.Since(begun), maxAge))
			}
			return err
		})
	}
	return have, g.Wait()
}

func hasRecordSince(ctx context.Context, logs []source.State, tp naming.TopicPartition, since int64) (bool, error) {
	i := slices.IndexFunc(logs, func(log source.State) bool { return log.TopicPartition == tp })
	switch {
	case i < 0:
		return false, fmt.Errorf("%s: %w", tp, layout.ErrDeleted)
	case logs[i].Err != nil:
		return false, logs[i].Err
	}
	_, err := logs[i].OffsetForTime(ctx, since)
	if errors.Is(err, layout.ErrNoRecord) {
		return false, nil
	}
	return err == nil, err
}

func (r *Reader) isRetained(tp naming.TopicPartition) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	until, _ := r.retained.Get(tp)
	return time.Now().Before(until)
}

func (r *Reader) setRetained(tp naming.TopicPartition, age time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retained.Add(tp, time.Now().Add(age), 1)
}
