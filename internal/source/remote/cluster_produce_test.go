package remote

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// fakeProducing is the part of a fakeCluster that producers use.
type fakeProducing struct {
	nextID   int64
	maxBatch int
	// unanswered is how many batches are in flight, and inFlight the most that were.
	unanswered, inFlight int
	// searches counts the requests for the log end offset. fetchErr is the error of each fetch.
	searches int
	fetchErr error
}

func (c *fakeCluster) NewProducer(_ context.Context, r cluster.Replica) (int64, int16, error) {
	err := c.lock(r)
	defer c.mu.Unlock()
	c.nextID++
	return c.nextID - 1, 0, cmp.Or(err, c.noProducer)
}

func (c *fakeCluster) MaxBatchBytes(string) int { return cmp.Or(c.maxBatch, 1<<20) }

func (c *fakeCluster) LogEnds(
	_ context.Context, _ cluster.Broker, epochs map[naming.TopicPartition]int32,
) map[naming.TopicPartition]cluster.LogEnd {
	tp := naming.TopicPartition{Topic: "t"}
	err := c.lock(cluster.Replica{LeaderEpoch: epochs[tp]})
	defer c.mu.Unlock()
	c.searches++
	return map[naming.TopicPartition]cluster.LogEnd{tp: {Offset: c.end(), Err: err}}
}

// fakeSending is a batch in flight. The leader has dealt with it once handled is closed.
type fakeSending struct {
	handled, answered chan struct{}
	result            cluster.Produced
}

func (s *fakeSending) Wait() cluster.Produced {
	<-s.answered
	return s.result
}

func (c *fakeCluster) Send(ctx context.Context, r cluster.Replica, b []byte, after cluster.Sending) cluster.Sending {
	c.change(func() {
		c.unanswered++
		c.inFlight = max(c.inFlight, c.unanswered)
	})
	s := &fakeSending{handled: make(chan struct{}), answered: make(chan struct{})}
	go func() {
		defer close(s.answered)
		if after != nil {
			<-after.(*fakeSending).handled
		}
		s.result.Offset, s.result.Err = c.produceWithFaults(r, b)
		close(s.handled)
		c.travel(ctx, 0)
		if after != nil && ctx.Err() != nil { // nobody reads the answer
			s.result.Err = ctx.Err()
		}
		c.change(func() { c.unanswered-- })
	}()
	return s
}

// forget removes the producers whose last batch is older than an expiration, as ProducerStateManager does.
func (c *fakeCluster) forget(expiration time.Duration) {
	c.change(func() {
		maps.DeleteFunc(c.producers, func(_ int64, recent []batch.Header) bool {
			return time.Since(time.UnixMilli(recent[len(recent)-1].MaxTimestamp)) >= expiration
		})
	})
}

func (c *fakeCluster) produceWithFaults(r cluster.Replica, b []byte) (int64, error) {
	var before, after func([]byte) error
	c.change(func() { before, after = c.before, c.after })
	if before != nil {
		if err := before(b); err != nil {
			return 0, err
		}
	}
	offset, err := c.produce(r, b)
	if err == nil && after != nil {
		err = after(b)
	}
	return offset, err
}

// produce checks sequence numbers as a broker does (ProducerAppendInfo.checkSequence).
func (c *fakeCluster) produce(r cluster.Replica, b []byte) (int64, error) {
	err := c.lock(r)
	defer c.mu.Unlock()
	h := header(b)
	recent, last := c.producers[h.ProducerID], batch.Header{}
	known := len(recent) > 0
	if known {
		last = recent[len(recent)-1]
	}
	same := slices.IndexFunc(recent, func(old batch.Header) bool {
		sameEpoch := h.ProducerEpoch == last.ProducerEpoch && h.ProducerEpoch == old.ProducerEpoch
		return sameEpoch && h.BaseSequence == old.BaseSequence && h.Count == old.Count
	})
	switch {
	case err != nil:
		return 0, err
	case !batch.VerifyCRC(b, h) || h.ProducerID < 0 != (c.noProducer != nil):
		return 0, cluster.ErrInvalidRecord
	case h.ProducerID < 0:
		return c.store(b), nil
	case same >= 0:
		return recent[same].BaseOffset, nil
	case known && h.ProducerEpoch < last.ProducerEpoch,
		known && h.ProducerEpoch > last.ProducerEpoch && h.BaseSequence != 0,
		known && h.ProducerEpoch == last.ProducerEpoch && h.BaseSequence != last.BaseSequence+last.Count:
		return 0, cluster.ErrSequence
	}
	h.BaseOffset = c.store(b)
	c.producers[h.ProducerID] = append(recent[max(len(recent)-cluster.MostInFlight+1, 0):], *h)
	return h.BaseOffset, nil
}
