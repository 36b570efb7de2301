package recent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/lru"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const (
	// shortWait is how long a writer waits for the records, unless it can't go on without them.
	shortWait = 5 * time.Second
	// The records of a topic are used again for ageFactor times as long as it took to read them, up to maxAge. So a shell loop
	// spends a hundredth of its time on reading, whatever the source.
	ageFactor  = 100
	maxAge     = time.Minute
	mostTopics = 64
)

// A Reader reads the newest records of topics, and remembers them for a while: a shell loop opens a file for each line.
// It is safe for concurrent use.
type Reader struct {
	source source.Source
	early  atomic.Pointer[earlyLogs]

	mu     sync.Mutex
	topics lru.Cache[topicEnd, *topic]
	// retained has the time until which a partition counts as having a record within its retention.
	retained lru.Cache[naming.TopicPartition, time.Time]
}

// topicEnd stands for the newest or the oldest records of a topic.
type topicEnd struct {
	name     string
	isOldest bool
}

// topic has the result of the last read.
type topic struct {
	// busy is a lock for the other fields, for which the wait can be interrupted.
	busy chan struct{}

	// first is partition 0, which tells the topic from an earlier one with its name.
	first    source.Log
	begun    time.Time
	expiry   time.Time
	isDenied bool
	sample
	err error
}

// NewReader returns a Reader of a source.
func NewReader(s source.Source) *Reader {
	return &Reader{
		source:   s,
		topics:   lru.New[topicEnd, *topic](mostTopics, nil),
		retained: lru.New[naming.TopicPartition, time.Time](mostRetained, nil),
	}
}

// A Query says what a caller needs of the newest records.
type Query struct {
	// NeedsKeys adds older records with keys and values, if the last ones have few.
	NeedsKeys bool
	// Since is zero, unless the caller depends on a new answer. Then the records were read at that time or later, an earlier
	// failure doesn't count, and the source's timeout applies.
	Since time.Time
}

// Newest returns a few of the newest records of a topic, which must not be changed. It leaves out those that the user may not
// read, and damaged ones, because a producer needs neither. It fails if it has got none, and a later call may get some.
func (r *Reader) Newest(ctx context.Context, name string, q Query) ([]Record, error) {
	records, err := r.find(ctx, name, q.Since, search{needsKeys: q.NeedsKeys})
	if len(records) > 0 || isLasting(err) {
		return records, nil
	}
	return nil, err
}

// isLasting reports whether waiting would not help against an error.
func isLasting(err error) bool {
	lasting := []error{partition.ErrOffline, partition.ErrLost, source.ErrUnsupported, syscall.EIO}
	return batch.IsCorruption(err) || slices.ContainsFunc(lasting, func(kind error) bool { return errors.Is(err, kind) })
}

// Oldest is like Newest, for the first keys of a topic. It returns those that it can read in a short time, and any error.
func (r *Reader) Oldest(ctx context.Context, name string) ([]Record, error) {
	return r.find(ctx, name, time.Time{}, search{wantsOldest: true})
}

func (r *Reader) find(ctx context.Context, name string, since time.Time, q search) ([]Record, error) {
	t := r.topic(topicEnd{name, q.wantsOldest})
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	first, err := r.source.Log(ctx, naming.TopicPartition{Topic: name})
	if err != nil {
		return nil, err
	}
	isTooShort := q.needsKeys && t.lacksKeys
	if first == t.first && t.answers(since) && !isTooShort {
		return t.result(q)
	}
	begun := time.Now()
	found, err := r.readWithin(ctx, !since.IsZero(), name, q)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	t.first = first
	t.remember(begun, found, err)
	return t.result(q)
}

func (t *topic) result(q search) ([]Record, error) {
	if t.isDenied && q.reportsDenial {
		return nil, source.ErrDenied
	}
	return t.records, t.err
}

func (r *Reader) topic(end topicEnd) *topic {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, ok := r.topics.Get(end)
	if !ok {
		t = &topic{busy: make(chan struct{}, 1)}
		r.topics.Add(end, t, 1)
	}
	return t
}

// readWithin searches a topic, with a time limit. If the answer is needed, that is the source's timeout, which leaves out the
// waits for a quota.
func (r *Reader) readWithin(ctx context.Context, isNeeded bool, name string, q search) (sample, error) {
	limit := timelimit.Of(shortWait)
	withTimeout := context.WithTimeout
	if isNeeded {
		limit = max(limit, r.source.Info().Timeout)
		withTimeout = timelimit.WithTimeout
	}
	ctx, cancel := withTimeout(ctx, limit)
	defer cancel()
	found, err := q.read(ctx, r, name)
	const pause = 250 * time.Millisecond // the partitions of a new topic get their leaders one by one
	for isNeeded && errors.Is(err, layout.ErrUnavailable) {
		if timelimit.Sleep(ctx, pause) != nil {
			break
		}
		found, err = q.read(ctx, r, name)
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("reading %w after %v", source.ErrTimeout, limit)
	}
	return found, err
}

// answers reports whether the last result is good enough for a call of Newest.
func (t *topic) answers(since time.Time) bool {
	switch {
	case time.Now().After(t.expiry):
		return false
	case since.IsZero(), t.isDenied: // brokers log each denial
		return true
	}
	return t.err == nil && !t.begun.Before(since)
}

func (t *topic) remember(begun time.Time, found sample, err error) {
	t.begun = begun
	t.sample = found
	t.err = err
	t.isDenied = isDenied(err)
	age := min(ageFactor*time.Since(begun), maxAge)
	switch {
	case t.isDenied:
		t.err = nil
		age = maxAge
	case err == nil && len(t.records) == 0: // the next writer may find the topic filled
		age = 0
	}
	t.expiry = time.Now().Add(age)
}
