// Package sources implements search.Source for log directories, for clusters, and for the mounts of clusters.
package sources

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"syscall"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/search"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// Dirs is the source for a read-only store, which shows only the selected topics.
type Dirs struct {
	store *logstore.Store
	// topicIDs has the topic ID that each partition had at first, by its ID. A broker may write it later.
	topicIDs map[uint32]string
}

// NewDirs returns the source for a store.
func NewDirs(store *logstore.Store) *Dirs { return &Dirs{store, map[uint32]string{}} }

// Readers implements search.Source. It has one more than there are cores, in case one waits for the disk.
func (*Dirs) Readers() int { return runtime.GOMAXPROCS(0) + 1 }

// Partitions implements search.Source.
func (d *Dirs) Partitions(context.Context) ([]search.Partition, error) {
	parts := d.store.Partitions()
	all := make([]search.Partition, len(parts))
	var g errgroup.Group
	g.SetLimit(d.Readers()) // finding the last stable offset reads a log
	for i, p := range parts {
		log := p.Files()
		_, known := d.topicIDs[p.ID()]
		if !known {
			d.topicIDs[p.ID()] = d.store.TopicID(p.TopicPartition().Topic)
		}
		all[i] = search.Partition{Log: dirLog{log}, TopicPartition: p.TopicPartition(), TopicID: d.topicIDs[p.ID()]}
		g.Go(func() error {
			all[i].End, all[i].Err = readableEnd(log, known)
			all[i].Truncation = log.LastTruncation()
			return nil
		})
	}
	return all, cmp.Or(g.Wait(), d.checkPresent())
}

// checkPresent returns an error if a log directory is gone. The store would continue to show what it had, or
// return an error for each partition.
func (d *Dirs) checkPresent() error {
	for _, dir := range d.store.LogDirs() {
		// The kernel answers stat(2) from its cache, even if the process of a mount has ended.
		if err := syscall.Statfs(dir, new(syscall.Statfs_t)); err != nil {
			return fmt.Errorf("%s was unmounted or removed: %w", dir, err)
		}
	}
	return nil
}

// readableEnd returns the end of a log. A log that was just opened needs no refresh, unless that has failed: its
// writer may have deleted or replaced a segment at that moment.
func readableEnd(log *partition.Log, refresh bool) (end int64, err error) {
	if refresh || log.Offline() != nil {
		err = log.Poll()
	}
	if err = cmp.Or(err, log.Offline()); err == nil {
		end, err = log.ReadableEnd()
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w", log.Name(), err)
	}
	return end, log.LostAt(end)
}

// dirLog implements search.Log.
type dirLog struct{ log *partition.Log }

// LogStartOffset implements search.Log.
func (l dirLog) LogStartOffset(context.Context) (int64, error) { return l.log.LogStartOffset(), nil }

// OffsetForTime implements search.Log.
func (l dirLog) OffsetForTime(_ context.Context, timestamp int64) (int64, error) {
	found, err := l.log.OffsetForTime(timestamp)
	return found.Offset, err
}

// Read implements search.Log. It only looks at the indexes, so all cores can read one log.
func (l dirLog) Read(ctx context.Context, only logstore.Selection, size int) (search.Part, error) {
	span, err := l.log.SpanFrom(only.From, only.Since, int64(size))
	batches := l.log.Batches(ctx, span.From, min(span.Next, only.To), only.ExcludesBatch)
	return search.Part{Next: span.Next, Bytes: span.Bytes, Batches: batches}, err
}
