// Package recent looks at a few of a topic's newest records, so that a writer can tell whether its own records fit in.
package recent

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync"

	"klogfs/internal/schema"
	"klogfs/internal/source"
)

// These limit what is read of a topic.
const (
	mostPartitions = 8
	// firstOffsets is how many offsets of a partition are read at first. If these have too few keys in all partitions
	// together, each further step goes stepFactor times as far back, up to mostOffsets.
	firstOffsets = 32
	stepFactor   = 8
	mostOffsets  = 16384
)

// A Record is what is kept of a record.
type Record struct {
	Partition int
	// Key is nil if it is null.
	Key         []byte
	IsTombstone bool
	// HasKeyHeader is set if the schema ID of the key is in a header.
	HasKeyHeader bool
	// ValueID is the schema ID of the value, if it has one.
	ValueID schema.ID
	// MayHaveValueID is set if the value seems to have the ID of any registry, wherever the record is.
	MayHaveValueID bool
	// IsBinary is set if the value begins with other data than text, and IsLikeGlue if that may be AWS Glue's header.
	IsBinary, IsLikeGlue bool
}

// A search says which records of a topic are read.
type search struct {
	// needsKeys makes it go further back if the last records have few keys with values.
	needsKeys bool
	// wantsOldest makes it read the starts of the logs, not their ends.
	wantsOldest bool
	// reportsDenial makes it an error if the user may not read the topic.
	reportsDenial bool
}

// A sample is the result of a search.
type sample struct {
	records []Record
	// lacksKeys is set if a search that needs keys would have read more.
	lacksKeys bool
}

// read returns records of some partitions. With an error, it returns those that it could read.
func (q search) read(ctx context.Context, from *Reader, topic string) (sample, error) {
	logs, err := from.logs(ctx, topic)
	if err != nil {
		return sample{}, err
	}
	var readers []*logReader
	for _, log := range choose(ctx, logs) {
		readers = append(readers, &logReader{log: log})
	}
	wanted := enoughKeys(len(logs))
	if q.wantsOldest {
		return step(readers, wanted, func(r *logReader) error { return r.readStart(ctx) })
	}
	for depth := int64(firstOffsets); ; depth *= stepFactor {
		found, err := step(readers, wanted, func(r *logReader) error { return r.readBack(ctx, depth) })
		if err != nil || !q.needsKeys || !found.lacksKeys {
			return found, err
		}
	}
}

// enoughKeys returns how many keys show the partitioner of a topic. With few partitions, more of them fit by chance.
func enoughKeys(partitions int) int {
	if partitions == 2 || partitions == 3 {
		return 64 / partitions
	}
	return 16
}

// step lets all readers read at the same time, and returns all that they have.
func step(readers []*logReader, wantedKeys int, read func(*logReader) error) (sample, error) {
	errs := make([]error, len(readers))
	var wg sync.WaitGroup
	for i, r := range readers {
		wg.Go(func() { errs[i] = read(r) })
	}
	wg.Wait()
	var found sample
	keys, hasMore := 0, false
	for _, r := range readers {
		found.records = append(found.records, r.records...)
		keys += len(r.keys)
		hasMore = hasMore || r.hasMore
	}
	err := cmp.Or(errs...)
	found.lacksKeys = err == nil && hasMore && keys < wantedKeys
	return found, err
}

// choose returns a few logs with records. It asks all logs for their starts only if it must, because that may open each.
func choose(ctx context.Context, logs []source.State) []source.State {
	isEmpty := func(log source.State) bool {
		if log.Err != nil {
			return false
		}
		start, err := log.LogStartOffset(ctx)
		return err == nil && start >= log.End
	}
	logs = slices.DeleteFunc(logs, func(log source.State) bool { return log.Err == nil && log.End == 0 })
	chosen := spread(logs)
	if slices.ContainsFunc(chosen, isEmpty) {
		return spread(slices.DeleteFunc(logs, isEmpty))
	}
	return chosen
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

// isDenied reports whether the user may not read a topic, from a cluster or through a mount.
func isDenied(err error) bool {
	return errors.Is(err, source.ErrDenied) || errors.Is(err, os.ErrPermission)
}
