// Package glance finds the time of one record in each of many logs: the newest one, or the first one from an offset on. It reads
// about one batch of each log, and a cluster gets their fetches in shared requests.
package glance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A search gives up after mostReads reads, or mostBytes bytes. Only markers and aborted records make it read on.
const mostReads, mostBytes = 256, 32 << 20

// Logs returns the logs of some topics, which must be sorted.
func Logs(ctx context.Context, s source.Source, topics []string) ([]source.State, error) {
	// A watcher looks up each name by itself, and waits for a leader only briefly: the other partitions are still worth showing.
	const mostNames, patience = 100, 2 * time.Second
	watched := source.Topics(topics)
	if len(topics) > mostNames {
		watched = source.Topics{"*", "_*"}
	}
	logs, err := source.AwaitLogs(ctx, s.Watch(watched), min(s.Info().Timeout, patience))
	isOther := func(log source.State) bool {
		_, isWanted := slices.BinarySearch(topics, log.Topic)
		return !isWanted
	}
	return slices.DeleteFunc(logs, isOther), err
}

// Each calls a function for each index below n, for as many at a time as suit the source.
func Each(s source.Source, n int, look func(i int)) {
	const mostAtOnce = 64 // by default, a broker's queue for tiered storage has 100 places for all its clients
	var g errgroup.Group
	g.SetLimit(s.Info().Readers)
	if len(s.Info().LogDirs) == 0 { // a cluster, or its mount
		g.SetLimit(mostAtOnce)
	}
	for i := range n {
		g.Go(func() error {
			look(i)
			return nil
		})
	}
	_ = g.Wait() // none fails
}

// First returns the timestamp of the first record from an offset on, or ErrNoRecord.
func First(ctx context.Context, log source.State, from int64) (timestamp int64, _ error) {
	s, err := begin(ctx, log)
	if err == nil {
		err = s.scan(ctx, max(from, s.start), log.End, true)
	}
	return s.result(err)
}

// Last returns the timestamp of the record with the highest offset, or ErrNoRecord.
func Last(ctx context.Context, log source.State) (timestamp int64, _ error) {
	s, err := begin(ctx, log)
	for to, span := log.End, int64(1); err == nil && !s.isFound && to > s.start; span *= 2 { // offsets may have no record
		from := max(to-span, s.start)
		err = s.scan(ctx, from, to, false)
		to = from
	}
	return s.result(err)
}

type search struct {
	source.Scan
	name  naming.TopicPartition
	start int64

	isFound           bool
	offset, timestamp int64
}

func begin(ctx context.Context, log source.State) (s *search, err error) {
	s = &search{Scan: source.Scan{Log: log.Reader, PartSize: partSize}, name: log.TopicPartition}
	if log.Err != nil {
		return s, log.Err
	}
	s.start, err = log.LogStartOffset(ctx)
	return s, err
}

func (s *search) result(err error) (timestamp int64, _ error) {
	switch {
	case errors.Is(err, errTooFar):
		return 0, fmt.Errorf("%s: %w", s.name, err)
	case err != nil && !errors.Is(err, partition.ErrEndFell):
		return 0, err
	case !s.isFound:
		return 0, layout.ErrNoRecord
	case s.timestamp < 0:
		return 0, fmt.Errorf("%s: the record at offset %d has no timestamp", s.name, s.offset)
	}
	return s.timestamp, nil
}

var errTooFar = errors.New("too many markers or aborted records come before the next record")

func partSize(s *source.Scan) (int, error) {
	if s.Reads == mostReads || s.Bytes > mostBytes {
		return 0, errTooFar
	}
	return source.OneBatch, nil
}

// scan notes the first record between two offsets, or else the last one.
func (s *search) scan(ctx context.Context, from, to int64, wantsFirst bool) error {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	s.From = from
	s.To = to
	for r, err := range s.Records(ctx, d) {
		if err != nil {
			return err
		}
		s.isFound = true
		s.offset = r.Offset
		s.timestamp = r.Timestamp
		if wantsFirst {
			break
		}
	}
	return nil
}
