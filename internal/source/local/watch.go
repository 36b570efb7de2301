package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/location"
	"klogfs/internal/base/space"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// Watch implements source.Source.
func (s *Store) Watch(topics source.Topics) source.Watcher {
	return &watcher{store: s, topics: topics}
}

// Readers returns how many parts of logs are read at a time: one more than there are cores, in case one waits for the disk.
func Readers() int { return runtime.GOMAXPROCS(0) + 1 }

// readers is like Readers. In a bucket, most readers wait for the network.
func (s *Store) readers() int {
	const inBucket = 16
	if slices.ContainsFunc(s.LogDirs(), location.IsBucket) {
		return max(inBucket, Readers())
	}
	return Readers()
}

type watcher struct {
	store  *Store
	topics source.Topics
	// logs has the logs of the last call of Logs, by the ID of their partition.
	logs map[uint32]*seenLog
	// isWanted is nil if all partitions are.
	isWanted func(partition int32) bool
}

// Select makes Logs return only the names of the other partitions. In a bucket, opening them would take requests.
func (w *watcher) Select(isWanted func(partition int32) bool) { w.isWanted = isWanted }

// Logs implements source.Watcher.
func (w *watcher) Logs(ctx context.Context) ([]source.State, error) {
	incomplete := w.incompleteTopics() // first, so that the logs have all records of the other topics
	holdings, err := w.store.Holdings(ctx, w.selected()...)
	if err != nil {
		return nil, err
	}
	var parts []*logstore.Partition
	for _, h := range holdings {
		parts = append(parts, h.Present...)
	}
	refresh := !w.store.justOpened.Swap(false)
	if w.store.IsMirror() && !location.IsBucket(w.store.LogDirs()[0]) {
		refresh = true // the mirror may have completed a topic since the logs were opened
	}
	for _, p := range parts {
		if err := p.AwaitReady(ctx); err != nil {
			return nil, err
		}
	}
	all := make([]source.State, len(parts))
	var g errgroup.Group
	g.SetLimit(w.store.readers()) // finding the last stable offset reads a log
	logs := make(map[uint32]*seenLog, len(parts))
	for i, p := range parts {
		if w.isWanted != nil && !w.isWanted(p.TopicPartition().Partition) {
			all[i].TopicPartition = p.TopicPartition()
			continue
		}
		log, seen := p.Log, cmp.Or(w.logs[p.ID()], new(seenLog))
		logs[p.ID()] = seen
		g.Go(func() error {
			end, err := readableEnd(log, refresh, false)
			seen.update(log, end)
			all[i] = source.State{
				Reader: dirLog{log}, TopicPartition: p.TopicPartition(), TopicID: seen.topicID, End: end, Err: err, Truncation: log.LastTruncation(),
				LogEnd: log.EndOffset(),
			}
			return nil
		})
	}
	w.logs = logs
	err = cmp.Or(g.Wait(), w.checkPresent())
	return addIncomplete(addMissing(w.addIgnored(all), holdings), incomplete), err
}

// selected returns the names of the topics, sorted. Without a pattern it doesn't look at the others: a mount asks for the
// topic with the schemas each second.
func (w *watcher) selected() []string {
	if !slices.ContainsFunc(w.topics, source.IsPattern) {
		return slices.Compact(slices.Sorted(slices.Values(w.topics)))
	}
	return slices.DeleteFunc(w.store.KnownTopics(), func(name string) bool { return !w.topics.Has(name) })
}

// addIgnored adds the partitions that the store doesn't show, such as symbolic links, with the reason as their error.
func (w *watcher) addIgnored(all []source.State) []source.State {
	for _, entry := range w.store.Ignored() {
		tp, err := layout.ParseTopicPartition(entry.Name)
		i, shown := slices.BinarySearchFunc(all, tp, comparePartition)
		if err == nil && !shown && w.topics.Has(tp.Topic) {
			err = fmt.Errorf("%s is not searched: %s", location.Show(filepath.Join(entry.LogDir, entry.Name)), entry.Reason)
			all = slices.Insert(all, i, source.State{TopicPartition: tp, Err: err})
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
func (w *watcher) checkPresent() error {
	for _, dir := range w.store.LogDirs() {
		// The kernel answers stat(2) from its cache, even if the process of a mount has ended.
		_, err := space.Of(dir)
		if errors.Is(err, fs.ErrNotExist) { // the disk may not be the machine's
			_, err = w.store.Disk.Stat(dir)
		}
		if err != nil && location.IsBucket(dir) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%s was unmounted or removed: %w", dir, err)
		}
	}
	return nil
}

// readableEnd returns the end of a log. A log that was just opened needs no refresh, unless that has failed: its
// writer may have deleted or replaced a segment at that moment. stable is as for EndFor.
func readableEnd(log *partition.Log, refresh, stable bool) (end int64, err error) {
	if refresh || log.Offline() != nil {
		err = log.Poll()
	}
	if err = cmp.Or(err, log.Offline()); err == nil {
		end, err = log.EndFor(stable)
	}
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESTALE) { // the store hasn't noticed yet
		err = fmt.Errorf("%w: %w", layout.ErrDeleted, err)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w", log.Name(), err)
	}
	return end, log.LostAt(end)
}

// knownEnd implements source.Abilities.KnownEnd.
func knownEnd(p source.Partition) source.KnownEnd {
	log := p.(localPartition).Log
	truncation := log.LastTruncation()
	end, err := log.ReadableEnd()
	if cmp.Or(err, log.Offline()) != nil {
		end = -1
	}
	return source.KnownEnd{Offset: end, Truncation: truncation}
}

// pollEnds implements source.Abilities.PollEnds.
func (s *Store) pollEnds(parts []source.Partition) {
	if s.Writable() {
		return
	}
	for _, p := range parts {
		_, _ = s.FindPartition(p.TopicPartition()) // it notices a deletion
		_ = p.(localPartition).Poll()              // the log is offline after an error
	}
}

// dirLog implements source.Reader.
type dirLog struct{ log *partition.Log }

// LogStartOffset implements source.Reader.
func (l dirLog) LogStartOffset(context.Context) (int64, error) { return l.log.LogStartOffset(), nil }

// OffsetForTime implements source.Reader.
func (l dirLog) OffsetForTime(_ context.Context, timestamp int64) (int64, error) {
	found, err := l.log.OffsetForTime(timestamp)
	return found.Offset, err
}

// Read implements source.Reader. It only looks at the indexes, so all cores can read one log.
func (l dirLog) Read(_ context.Context, only view.Selection, size int) (source.Part, error) {
	span, err := l.log.SpanFrom(only.From, only.Since, int64(max(size, 1)))
	var hasGap bool
	batches := func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return l.log.DecodeBatches(d, span.From, min(span.Next, only.To), only.IsStable, only.ExcludesBatch, &hasGap)
	}
	part := source.Part{Next: span.Next, LogStart: l.log.LogStartOffset(), Bytes: span.Bytes, Batches: batches}
	part.HasGap = func() bool { return hasGap }
	return part, err
}

// OpenTransactions implements source.Reader.
func (l dirLog) OpenTransactions(ctx context.Context, of source.State, from int64) (open source.OpenTransactions, err error) {
	if open.End, err = l.log.ReadableEnd(); err != nil {
		return open, err
	}
	if logEnd := min(of.LogEnd, l.log.EndOffset()); open.End < logEnd { // the log may have been truncated
		open.Waiting = logEnd - open.End
		open.Since = l.log.TimestampAt(open.End)
	}
	if open.LeftOut, err = l.log.CountPassed(ctx, from, of.End); err != nil || !l.log.HasPassed() {
		return open, err
	}
	// The writer may have committed the transaction just before it stopped, while the reader was at earlier records.
	if err := l.log.Refresh(); err != nil {
		return open, err
	}
	return open, of.Truncation.CheckCommits(l.log.Name(), of.End)
}

// ReadAhead implements source.Reader. It leaves that to the disk.
func (dirLog) ReadAhead(context.Context, int) {}
