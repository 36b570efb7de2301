package registry

import (
	"context"
	"errors"
	"iter"

	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// InStore returns the logs of log directories.
func InStore(store *logstore.Store) Logs {
	return func(ctx context.Context, topic string) (logs []Log, _ error) {
		for n := int32(0); ; n++ {
			p, err := store.FindPartition(logstore.TopicPartition{Topic: topic, Partition: n})
			if err == nil {
				err = p.AwaitReady(ctx)
			}
			if err == nil {
				err = p.Refresh()
			}
			if err != nil {
				return logs, unlessGone(err)
			}
			records := func(from int64) iter.Seq2[logstore.Record, error] { return p.Files().RecordsContext(ctx, from) }
			logs = append(logs, Log{p.Files().LastTruncation(), records})
		}
	}
}

// InCluster returns the logs of a cluster.
func InCluster(store *remote.Store) Logs {
	return func(ctx context.Context, topic string) ([]Log, error) {
		logs, err := clusterLogs(ctx, store, topic)
		if errors.Is(err, logstore.ErrDeleted) { // a new one may have its name
			logs, err = clusterLogs(ctx, store, topic)
		}
		return logs, unlessGone(err)
	}
}

func clusterLogs(ctx context.Context, store *remote.Store, topic string) (logs []Log, _ error) {
	t, err := store.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	for _, p := range t.Partitions() {
		start, end, err := p.Bounds(ctx)
		if err != nil {
			return nil, err
		}
		records := func(from int64) iter.Seq2[logstore.Record, error] { return p.Records(ctx, max(from, start), end) }
		logs = append(logs, Log{p.LastTruncation(), records})
	}
	return logs, nil
}

func unlessGone(err error) error {
	if errors.Is(err, logstore.ErrUnknownTopic) || errors.Is(err, logstore.ErrDeleted) {
		return nil
	}
	return err
}
