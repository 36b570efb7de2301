package referee

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

// This file has what the referee itself asks a server.

// hasReached returns an error unless a server has the offsets and commits of some logs.
func hasReached(ctx context.Context, client *kgo.Client, logs []*log) error {
	admin := kadm.NewClient(client)
	for i, group := range groups {
		commits, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		for _, l := range logs {
			if got, ok := commits.Lookup(l.name, l.partition); !ok || got.At != l.commits[i] {
				return fmt.Errorf("%s: the commit of %s is %+v, want %d", l, group, got, l.commits[i])
			}
		}
	}
	return errors.Join(
		hasOffsets(ctx, "start", admin.ListStartOffsets, logs, func(l *log) int64 { return l.start }),
		hasOffsets(ctx, "last stable", admin.ListCommittedOffsets, logs, (*log).stable),
		hasOffsets(ctx, "end", admin.ListEndOffsets, logs, (*log).end),
	)
}

// hasNoOpenTransactions returns an error unless all records of some logs are stable in a server.
func hasNoOpenTransactions(ctx context.Context, client *kgo.Client, logs []*log) error {
	stable, err := kadm.NewClient(client).ListCommittedOffsets(ctx)
	if err != nil {
		return err
	}
	for _, l := range logs {
		got, _ := stable.Lookup(l.name, l.partition)
		if got.Offset < l.end() {
			return fmt.Errorf("%s: the last stable offset is %+v, want at least %d", l, got, l.end())
		}
	}
	return nil
}

func topicsOf(logs []*log) []string {
	names := map[string]bool{}
	for _, l := range logs {
		names[l.name] = true
	}
	return slices.Collect(maps.Keys(names))
}

type listOffsets func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error)

func hasOffsets(ctx context.Context, kind string, list listOffsets, logs []*log, want func(*log) int64) error {
	offsets, err := list(ctx, topicsOf(logs)...)
	if err != nil {
		return err
	}
	for _, l := range logs {
		if got, ok := offsets.Lookup(l.name, l.partition); !ok || got.Offset != want(l) {
			return fmt.Errorf("%s: the %s offset is %+v, want %d", l, kind, got, want(l))
		}
	}
	return nil
}

// hasCompacted returns an error unless the logs that are cleaned last have lost most of their records.
func hasCompacted(ctx context.Context, client *kgo.Client, logs []*log) error {
	for _, l := range filter(logs, func(l *log) bool { return l.cleanedLast }) {
		headers, err := fetchHeaders(ctx, client, l)
		if err != nil {
			return err
		}
		records := int64(0)
		for _, h := range headers {
			records += int64(h.Count)
		}
		if records > l.end()*2/3 {
			return fmt.Errorf("%s isn't compacted: it has %d of %d records", l, records, l.end())
		}
	}
	return nil
}

// findsAllTimes returns an error if a search for any time of the history misses a record. The readers try only two times, and a
// segment may hide just a few.
func (r *run) findsAllTimes(ctx context.Context, o *outlet) error {
	admin := kadm.NewClient(o.client)
	names := topicsOf(r.lastAct().logs)
	for at, timestamp := range r.clock {
		found, err := admin.ListOffsetsAfterMilli(ctx, timestamp, names...)
		if err != nil {
			return err
		}
		for _, l := range r.lastAct().logs {
			x := expect(l, &question{from: fromTime, time: tick(at)}, &reader{}, o)
			first := int64(slices.Index(x.demands, required))
			got, ok := found.Lookup(l.name, l.partition)
			if first >= 0 && (!ok || got.Offset < l.start || got.Offset > first) {
				return fmt.Errorf("%s: a search for the time of step %d misses offset %d: got %+v", l, at, first, got)
			}
		}
	}
	return nil
}

// fetchHeaders returns the headers of all batches that a server sends for a log.
func fetchHeaders(ctx context.Context, client *kgo.Client, l *log) (headers []batch.Header, _ error) {
	described, err := kadm.NewClient(client).ListTopics(ctx, l.name)
	if err != nil {
		return nil, err
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = l.partition
	partition.PartitionMaxBytes = 1 << 20
	partition.FetchOffset = l.start
	for {
		request := kmsg.NewPtrFetchRequest()
		request.Topics = []kmsg.FetchRequestTopic{{Topic: l.name, TopicID: described[l.name].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return nil, err
		}
		fetched := response.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil || len(fetched.RecordBatches) == 0 {
			return headers, err
		}
		from := partition.FetchOffset
		for h := range batch.All(fetched.RecordBatches) {
			headers = append(headers, *h)
			partition.FetchOffset = h.NextOffset()
		}
		if partition.FetchOffset <= from {
			return nil, fmt.Errorf("%s: a fetch from offset %d has nothing new", l, from)
		}
	}
}
