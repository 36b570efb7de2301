// Package sources implements search.Source for log directories, for clusters, and for the mounts of clusters.
package sources

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/search"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// Dirs is the source for a read-only store.
type Dirs struct {
	store  *logstore.Store
	topics search.Topics
	// logs has the logs of the last call of Partitions, by the ID of their partition.
	logs map[uint32]*seenLog
}

// NewDirs returns the source for some topics of a store.
func NewDirs(store *logstore.Store, topics search.Topics) *Dirs {
	return &Dirs{store: store, topics: topics}
}

// Readers implements search.Source. It has one more than there are cores, in case one waits for the disk.
func (*Dirs) Readers() int { return runtime.GOMAXPROCS(0) + 1 }

// Partitions implements search.Source.
func (d *Dirs) Partitions(context.Context) ([]search.Partition, error) {
	parts := slices.DeleteFunc(d.store.Partitions(), func(p *logstore.Partition) bool { return !d.topics.Has(p.TopicPartition().Topic) })
	all := make([]search.Partition, len(parts))
	var g errgroup.Group
	g.SetLimit(d.Readers()) // finding the last stable offset reads a log
	logs := make(map[uint32]*seenLog, len(parts))
	for i, p := range parts {
		log, known := p.Files(), d.logs[p.ID()]
		seen := cmp.Or(known, new(seenLog))
		logs[p.ID()] = seen
		g.Go(func() error {
			end, err := readableEnd(log, known != nil)
			seen.update(log, end)
			all[i] = search.Partition{
				Log: dirLog{log}, TopicPartition: p.TopicPartition(), TopicID: seen.topicID, End: end, Err: err, Truncation: log.LastTruncation(),
			}
			return nil
		})
	}
	d.logs = logs
	err := cmp.Or(g.Wait(), d.checkPresent())
	return d.addIgnored(all), err
}

// addIgnored adds the partitions that the store doesn't show, such as symbolic links, with the reason as their error.
func (d *Dirs) addIgnored(all []search.Partition) []search.Partition {
	for _, entry := range d.store.Ignored() {
		tp, err := logstore.ParseTopicPartition(entry.Name)
		i, shown := slices.BinarySearchFunc(all, tp, func(p search.Partition, tp logstore.TopicPartition) int {
			return cmp.Or(cmp.Compare(p.Topic, tp.Topic), cmp.Compare(p.Partition, tp.Partition))
		})
		if err == nil && !shown && d.topics.Has(tp.Topic) {
			err = fmt.Errorf("%s is not searched: %s", filepath.Join(entry.LogDir, entry.Name), entry.Reason)
			all = slices.Insert(all, i, search.Partition{TopicPartition: tp, Err: err})
		}
	}
	return all
}

// seenLog is the last end of a log that wasn't 0, and the topic ID of its records.
type seenLog struct {
	end     int64
	topicID string
}

// update reads the topic ID if a log has new records. An empty log may not have one yet: a broker writes it before the
// first record. And if the topic was created again, the log can show the new records before the store notices that.
func (s *seenLog) update(log *partition.Log, end int64) {
	if end == 0 || end == s.end {
		return
	}
	if s.end == 0 || s.topicID != "" { // records without an ID stay the same when an upgraded broker gives them one
		s.topicID = cmp.Or(log.TopicID(), s.topicID)
	}
	s.end = end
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
	if isGone(err) { // the store hasn't noticed yet
		err = fmt.Errorf("%w: %w", logstore.ErrDeleted, err)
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
	return search.Part{Next: span.Next, LogStart: l.log.LogStartOffset(), Bytes: span.Bytes, Batches: batches}, err
}
