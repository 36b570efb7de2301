package verdict

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// A span is a range of offsets to fetch.
type span struct {
	from, to int64
	// bytes is the size of each fetch.
	bytes int
	// committed ends the span at the last stable offset, and asks for the aborted transactions.
	committed bool
}

// A chunk is some batches of the cluster.
type chunk struct {
	cluster.Fetched
	// from is the first offset that counts. next follows the last batch, or is from if there is none.
	from, next int64
}

// eachChunk fetches a span, until visit returns false. It skips what the cluster deletes meanwhile. A restore has its own loop,
// because for it such a deletion is an error, and an empty answer means something else.
func (c *comparison) eachChunk(ctx context.Context, p *pair, s span, visit func(*chunk) (more bool, _ error)) error {
	for more := true; more && s.from < s.to; {
		if err := c.memory.Acquire(ctx, int64(s.bytes)); err != nil {
			return err
		}
		fetched, err := c.fetch(ctx, p, s)
		more = err == nil && fetched.next > fetched.from
		if more {
			more, err = visit(fetched)
			s.from = fetched.next
		}
		c.memory.Release(int64(s.bytes))
		if err != nil {
			return err
		}
	}
	return nil
}

// fetch returns the first batches of a span. There are none if the cluster no longer has any.
func (r *remote) fetch(ctx context.Context, p *pair, s span) (*chunk, error) {
	c := &chunk{from: s.from}
	err := r.askLeader(ctx, p, func(ctx context.Context, leader cluster.Replica) error {
		leader.Committed = s.committed
		if err := r.fetchFrom(ctx, p, leader, s, c); err != nil {
			return err
		}
		c.next = c.from
		for h := range batch.All(c.Batches) {
			c.next = max(c.next, h.NextOffset())
		}
		return c.whyEmpty(p, s)
	})
	return c, err
}

// fetchFrom fills a chunk, and moves its start past the records that retention has deleted.
func (r *remote) fetchFrom(ctx context.Context, p *pair, leader cluster.Replica, s span, c *chunk) (err error) {
	const wait = 500 * time.Millisecond // for tiered storage
	for c.Batches = nil; c.from < s.to; {
		c.Fetched, err = r.Fetch(ctx, leader, c.from, s.bytes, wait)
		if !errors.Is(err, cluster.ErrOutOfRange) {
			return err
		}
		start, err := r.logStartAt(ctx, p, leader)
		if err != nil {
			return err
		}
		if start <= c.from {
			return cluster.Again(fmt.Errorf("the leader no longer has offset %d", c.from))
		}
		c.from = start
	}
	return nil
}

// whyEmpty returns an error if a chunk should have batches, but has none.
func (c *chunk) whyEmpty(p *pair, s span) error {
	switch {
	case c.next > c.from, c.from >= s.to:
		return nil
	case c.from >= c.End && s.committed:
		return nil
	case c.from < c.End && p.compacted && len(c.Batches) == 0: // an old cleaner may remove the last batches
		return nil
	case len(c.Batches) > 0:
		return fmt.Errorf("the leader's record batch at offset %d is damaged", c.from)
	}
	return cluster.Again(fmt.Errorf("the leader sends no records from offset %d on", c.from))
}
