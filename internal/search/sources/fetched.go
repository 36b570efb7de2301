package sources

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// fetchers returns how many parts of a cluster are read at a time. Most of them wait for the network.
func fetchers() int { return max(16, 2*runtime.GOMAXPROCS(0)) }

// catalog has the selected topics of a cluster, and their logs.
type catalog struct {
	topics search.Topics
	budget *batch.Budget
	all    []string
	listed time.Time
	logs   map[logKey]*fetchedLog
}

type logKey struct {
	logstore.TopicPartition
	topicID string
}

func newCatalog(topics search.Topics, budget *batch.Budget) catalog {
	return catalog{topics: topics, budget: budget, logs: map[logKey]*fetchedLog{}}
}

// names returns the topics that may exist, sorted. If there are patterns, it calls list, but not each time: a cluster can
// have very many topics.
func (c *catalog) names(list func() ([]string, error)) (_ []string, err error) {
	const maxAge = 2 * time.Second
	if slices.ContainsFunc(c.topics, search.IsPattern) && time.Since(c.listed) > maxAge {
		if c.all, err = list(); err != nil {
			return nil, err
		}
		c.listed = time.Now()
	}
	names := slices.DeleteFunc(slices.Concat(c.all, c.topics), func(name string) bool {
		return logstore.ValidateTopic(name) != nil || !c.topics.Has(name)
	})
	slices.Sort(names)
	return slices.Compact(names), nil
}

// partition returns the state of a partition with an end. The search must not be reading it.
func (c *catalog) partition(topic string, end remote.End, f fetcher) search.Partition {
	key := logKey{logstore.TopicPartition{Topic: topic, Partition: end.Partition}, end.TopicID}
	log := c.logs[key]
	if log == nil {
		log = &fetchedLog{logKey: key, budget: c.budget, truncation: &partition.Truncation{}}
		c.logs[key] = log
	}
	log.fetcher, log.start = f, end.Start
	log.noteTruncations(end.Truncations)
	p := search.Partition{Log: log, TopicPartition: key.TopicPartition, TopicID: end.TopicID, End: end.Offset, Truncation: log.truncation}
	if end.Temporary {
		p.Err = fmt.Errorf("%s is %w: %s", p.TopicPartition, search.ErrUnavailable, end.Error)
	} else if end.Error != "" {
		p.Err = fmt.Errorf("%s: %s", p.TopicPartition, end.Error)
	}
	return p
}

// unavailableIf adds search.ErrUnavailable to an error with a cause.
func unavailableIf(err, cause error) error {
	if errors.Is(err, cause) {
		return fmt.Errorf("the cluster is %w: %w", search.ErrUnavailable, err)
	}
	return err
}

// A fetcher has some methods of remote.Partition, with the errors of a search.
type fetcher interface {
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	Fetch(ctx context.Context, offset int64, maxBytes int) (remote.FetchHeader, []byte, error)
}

// fetchedLog is the log of a partition of a cluster.
type fetchedLog struct {
	fetcher
	logKey
	budget *batch.Budget
	start  int64
	// truncation is the last of the truncations that the search knows of.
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

// LogStartOffset implements search.Log. The answer has come with the end, which saves a request for each partition.
func (l *fetchedLog) LogStartOffset(context.Context) (int64, error) { return l.start, nil }

// Read implements search.Log. It refuses batches of another log than the search knows, which would be printed twice.
func (l *fetchedLog) Read(ctx context.Context, only logstore.Selection, size int) (search.Part, error) {
	header, batches, err := l.Fetch(ctx, only.From, size)
	switch {
	case err != nil:
		return search.Part{}, err
	case header.TopicID != layout.ParseUUID(l.topicID):
		return search.Part{}, fmt.Errorf("%s: %w", l.TopicPartition, logstore.ErrDeleted)
	case header.Truncations != int64(l.truncations):
		return search.Part{}, fmt.Errorf("the rest of %s is %w: an unclean election has truncated it", l.TopicPartition, search.ErrUnavailable)
	}
	decode := func(yield func(*batch.Records, error) bool) {
		d := batch.NewDecodingFor(ctx)
		defer d.Release()
		d.Decoder.Budget, d.Decoder.Expect = l.budget, 0
		for h, b := range batch.All(batches) {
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
	return search.Part{Next: header.Next, LogStart: header.LogStart, Bytes: header.Size, Batches: decode}, nil
}
