// Package recent looks at a few of a topic's newest records, so that a writer can tell whether its own records fit in.
package recent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/logstore"
)

// These limit what is read of a topic, and what is kept of each partition.
const (
	mostPartitions = 8
	mostOffsets    = 32
	mostKeyBytes   = 64 << 10
	partBytes      = 64 << 10
)

// A Record is what is kept of a record.
type Record struct {
	Partition int
	// Key is nil if it is null.
	Key         []byte
	IsTombstone bool
	// HasValueSchema is set if the value has a schema ID.
	HasValueSchema bool
}

// read returns the newest records of some partitions. With an error, it returns those that it could read. It calls hasEnds once
// it knows where the logs end.
func read(ctx context.Context, s source.Source, topic string, hasEnds func()) ([]Record, error) {
	logs, err := s.Watch(source.Topics{topic}).Logs(ctx)
	if err != nil {
		return nil, err
	}
	hasEnds()
	logs = spread(withRecords(ctx, logs))
	records := make([][]Record, len(logs))
	errs := make([]error, len(logs))
	var wg sync.WaitGroup
	for i, log := range logs {
		wg.Go(func() { records[i], errs[i] = readEnd(ctx, log) })
	}
	wg.Wait()
	return slices.Concat(records...), cmp.Or(errs...)
}

// withRecords leaves out the logs that are known to be empty.
func withRecords(ctx context.Context, logs []source.State) []source.State {
	return slices.DeleteFunc(logs, func(log source.State) bool {
		if log.Err != nil {
			return false
		}
		start, err := log.LogStartOffset(ctx)
		return err == nil && start >= log.End
	})
}

// spread returns at most mostPartitions logs, from the first to the last. Only the last ones show that a topic has grown.
func spread(logs []source.State) []source.State {
	if len(logs) <= mostPartitions {
		return logs
	}
	chosen := make([]source.State, mostPartitions)
	for i := range chosen {
		chosen[i] = logs[i*(len(logs)-1)/(mostPartitions-1)]
	}
	return chosen
}

// readEnd returns the records at the last offsets of a log.
func readEnd(ctx context.Context, log source.State) ([]Record, error) {
	if log.Err != nil {
		return nil, log.Err
	}
	start, err := log.LogStartOffset(ctx)
	if err != nil {
		return nil, err
	}
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	kept := tail{partition: int(log.Partition)}
	only := logstore.Everything()
	only.From = max(start, log.End-mostOffsets)
	only.To = log.End
	for only.From < only.To {
		part, err := log.Read(ctx, only, partBytes)
		if err != nil || part.Next <= only.From {
			return kept.records, err
		}
		for records, err := range part.Batches(d) {
			if err == nil {
				err = kept.add(records, only)
			}
			if err != nil {
				return kept.records, err
			}
		}
		only.From = part.Next
	}
	return kept.records, nil
}

// tail has the last records of a partition.
type tail struct {
	partition int
	records   []Record
	keyBytes  int
}

func (t *tail) add(records *batch.Records, only logstore.Selection) error {
	var r batch.Record
	for more := records.Find(only.From, &r); more && r.Offset < only.To; more = records.Next(&r) {
		t.records = append(t.records, Record{
			Partition: t.partition, Key: bytes.Clone(r.Key), IsTombstone: r.Value == nil,
			HasValueSchema: schema.Split(&r, r.Value, schema.ValueHeader, new(schema.Payload)) != nil,
		})
		t.keyBytes += len(r.Key)
		for t.keyBytes > mostKeyBytes && len(t.records) > 1 {
			t.keyBytes -= len(t.records[0].Key)
			t.records = slices.Delete(t.records, 0, 1)
		}
	}
	return records.Err()
}

// isDenied reports whether the user may not read a topic, from a cluster or through a mount.
func isDenied(err error) bool {
	return errors.Is(err, source.ErrDenied) || errors.Is(err, os.ErrPermission)
}
