// Package fetched has what the watchers of a cluster and of its mount share: both ask for ends, and fetch batches.
package fetched

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// Readers returns how many parts of a cluster are read at a time. Most of them wait for the network.
func Readers() int { return max(16, 2*runtime.GOMAXPROCS(0)) }

// Catalog has the selected topics of a cluster, and their logs.
type Catalog struct {
	topics source.Topics
	budget *batch.Budget
	all    []string
	listed time.Time
	logs   map[logKey]*fetchedLog
}

type logKey struct {
	naming.TopicPartition
	topicID string
}

// NewCatalog returns the Catalog of a watcher. budget limits the memory to decompress batches.
func NewCatalog(topics source.Topics, budget *batch.Budget) *Catalog {
	return &Catalog{topics: topics, budget: budget, logs: map[logKey]*fetchedLog{}}
}

// Names returns the topics that may exist, sorted. If there are patterns, it calls list, but not each time: a cluster can
// have very many topics.
func (c *Catalog) Names(list func() ([]string, error)) (_ []string, err error) {
	const maxAge = 2 * time.Second
	if slices.ContainsFunc(c.topics, source.IsPattern) && time.Since(c.listed) > maxAge {
		if c.all, err = list(); err != nil {
			return nil, err
		}
		c.listed = time.Now()
	}
	names := slices.DeleteFunc(slices.Concat(c.all, c.topics), func(name string) bool {
		return layout.ValidateTopic(name) != nil || !c.topics.Has(name)
	})
	slices.Sort(names)
	return slices.Compact(names), nil
}

// State returns the state of a partition with an end. Nobody may be reading it.
func (c *Catalog) State(topic string, end tree.End, f Fetcher) source.State {
	key := logKey{naming.TopicPartition{Topic: topic, Partition: end.Partition}, end.TopicID}
	log := c.logs[key]
	if log == nil {
		log = &fetchedLog{logKey: key, budget: c.budget, truncation: &partition.Truncation{}}
		c.logs[key] = log
	}
	log.Fetcher, log.start = f, end.Start
	log.noteTruncations(end.Truncations)
	p := source.State{Reader: log, TopicPartition: key.TopicPartition, TopicID: end.TopicID, End: end.Offset, Truncation: log.truncation}
	p.LogEnd = end.Offset + end.Waiting
	if end.Temporary {
		p.Err = fmt.Errorf("%s is %w: %s", p.TopicPartition, layout.ErrUnavailable, end.Error)
	} else if end.Error != "" {
		p.Err = fmt.Errorf("%s: %s", p.TopicPartition, end.Error)
	}
	return p
}

// UnavailableIf adds layout.ErrUnavailable to an error with a cause.
func UnavailableIf(err, cause error) error {
	if errors.Is(err, cause) {
		return fmt.Errorf("the cluster is %w: %w", layout.ErrUnavailable, err)
	}
	return err
}

// A Fetcher asks for the records of a partition. It returns the errors of a source.Reader.
type Fetcher interface {
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, Batches, error)
	ReadAhead(ctx context.Context, size int)
	// OpenSince returns the timestamp of the open transaction at an offset, or nil if that is unknown.
	OpenSince(ctx context.Context, offset int64) *int64
}

// Batches are the bytes of fetched batches.
type Batches struct {
	Bytes []byte
	// Release, unless it is nil, may be called once when nobody uses Bytes any more.
	Release func()
}

// fetchedLog is the log of a partition of a cluster.
type fetchedLog struct {
	Fetcher
	logKey
	budget *batch.Budget
	start  int64
	// truncation is the last of the truncations that the watcher knows of.
	truncation  *partition.Truncation
	truncations int
}

// noteTruncations adds the truncations that are new.
func (l *fetchedLog) noteTruncations(all []int64) {
	for _, end := range all[min(l.truncations, len(all)):] {
		cut := &partition.Truncation{End: end}
		l.truncation.Next.Store(cut)
		l.truncation = cut
	}
	l.truncations = len(all)
}

// LogStartOffset implements source.Reader. The answer has come with the end, which saves a request for each partition.
func (l *fetchedLog) LogStartOffset(context.Context) (int64, error) { return l.start, nil }

// OpenTransactions implements source.Reader.
func (l *fetchedLog) OpenTransactions(ctx context.Context, of source.State, _ int64) (source.OpenTransactions, error) {
	open := source.OpenTransactions{End: of.End, Waiting: of.LogEnd - of.End}
	if open.Waiting > 0 {
		open.Since = l.OpenSince(ctx, of.End)
	}
	return open, nil
}

// Read implements source.Reader. It refuses batches of another log than the watcher knows, which would be read twice.
func (l *fetchedLog) Read(ctx context.Context, only view.Selection, size int) (source.Part, error) {
	header, batches, err := l.Fetch(ctx, only.From, size)
	switch {
	case err != nil:
		return source.Part{}, err
	case header.TopicID != layout.ParseUUID(l.topicID):
		return source.Part{}, fmt.Errorf("%s: %w", l.TopicPartition, layout.ErrDeleted)
	case header.Truncations != int64(l.truncations):
		return source.Part{}, fmt.Errorf("the rest of %s is %w: an unclean election has truncated it", l.TopicPartition, layout.ErrUnavailable)
	}
	decode := func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return func(yield func(*batch.Records, error) bool) {
			if batches.Release != nil {
				defer batches.Release()
			}
			d.Decoder.Budget, d.Decoder.Expect = l.budget, 0
			for h, b := range batch.All(batches.Bytes) {
				if only.ExcludesBatch(h) {
					continue
				}
				err := d.Decoder.Decode(b, &d.Records)
				if err != nil {
					err = fmt.Errorf("%s: batch at offset %d: %w", l.TopicPartition, h.BaseOffset, err)
				}
				if !yield(&d.Records, err) {
					return
				}
			}
		}
	}
	hasGap := func() bool { return header.GapEnd > only.From }
	return source.Part{Next: header.Next, LogStart: header.LogStart, Bytes: header.Size, Batches: decode, HasGap: hasGap}, nil
}
