package cluster

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// TestManyPartitions: writers, readers and followers of many partitions share a handful of connections, requests and one poll.
// Each gets its own batches, whole and in order, and no request is larger than max.request.size.
func TestManyPartitions(t *testing.T) {
	const partitions, batches, limit = 60, 20, 20_000
	logs := newTestLogs()
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		time.Sleep(100 * time.Microsecond) // so that requests queue up
		return logs.handle(req, resp)
	})
	c := b.dial(login.Config{MaxRequestBytes: limit})
	batchAt := func(p, offset int) []byte { return testBatch(p, offset, 100+(p*31+offset*977)%3000) }
	read := func(p int, fetch fetchFunc, wait time.Duration) {
		for offset := 0; offset < batches; {
			f, err := fetch(t.Context(), b.replica(p), int64(offset), 1000, wait)
			if err == nil && wait > 0 && f.End == int64(offset) {
				continue
			}
			if err != nil || !bytes.Equal(f.Batches, batchAt(p, offset)) {
				t.Errorf("offset %d of partition %d has %d other bytes: %v", offset, p, len(f.Batches), err)
				return
			}
			offset++
		}
	}
	var all sync.WaitGroup
	for p := range partitions {
		all.Go(func() { read(p, c.Poll, time.Second) })
	}
	fixture.Eventually(t, func() (isShared bool) {
		logs.locked(func() { isShared = logs.polls == 1 && logs.widest[kmsg.Fetch] == partitions })
		return isShared
	})
	for p := range partitions {
		all.Go(func() {
			var sent []Sending
			var last Sending
			for offset := range batches {
				last = c.Send(t.Context(), b.replica(p), batchAt(p, offset), last)
				sent = append(sent, last)
			}
			for offset, s := range sent {
				if got := s.Wait(); got != (Produced{Offset: int64(offset)}) {
					t.Errorf("batch %d of partition %d: %+v", offset, p, got)
				}
			}
			read(p, c.Fetch, 0)
		})
	}
	all.Wait()
	b.change(func() {
		if b.accepted > mostConns || b.largest > limit {
			t.Errorf("%d connections, and a request of %d bytes", b.accepted, b.largest)
		}
	})
	logs.locked(func() {
		if logs.widest[kmsg.Produce] < 2 || logs.mostPolls != 1 {
			t.Errorf("at most %d partitions in a produce request, and %d polls at once", logs.widest[kmsg.Produce], logs.mostPolls)
		}
	})
}

// TestLargestBatch: a batch of MaxBatchBytes fits into a request, and a larger one is sent all the same.
func TestLargestBatch(t *testing.T) {
	b := startTestBroker(t, newTestLogs().handle)
	c := b.dial(login.Config{})
	for _, size := range []int{c.MaxBatchBytes("t"), 2 << 20} {
		if err := c.Send(t.Context(), b.replica(0), testBatch(0, 0, size), nil).Wait().Err; err != nil {
			t.Fatal(err)
		}
		b.change(func() {
			if fits := b.largest <= 1_046_528; fits != (size < 1<<20) {
				t.Errorf("a batch of %d bytes has a request of %d", size, b.largest)
			}
		})
	}
}

// TestSendAfterFailure: a batch never takes a new connection if the one before it was lost with the old one.
func TestSendAfterFailure(t *testing.T) {
	var requests atomic.Int32
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		produce, ok := req.(*kmsg.ProduceRequest)
		return !ok || len(produce.Topics) == 0 || requests.Add(1) > 1
	})
	c := b.dial(login.Config{})
	lost := c.Send(t.Context(), b.replica(0), testBatch(0, 0, 20), nil)
	if err := lost.Wait().Err; !IsTemporary(err) || NotAppended(err) {
		t.Errorf("got %v, want the error of a batch that may be stored", err)
	}
	err := c.Send(t.Context(), b.replica(0), testBatch(0, 1, 20), lost).Wait().Err
	if !IsTemporary(err) || !NotAppended(err) || requests.Load() != 1 {
		t.Errorf("got %v after %d requests, want a batch that wasn't sent", err, requests.Load())
	}
}

// TestInterruptedFetch: a fetch ends with its context although the broker is silent. Other requests go on, and so do later
// fetches.
func TestInterruptedFetch(t *testing.T) {
	logs := newTestLogs()
	logs.batches[1] = [][]byte{testBatch(1, 0, 20)}
	ctx, interrupt := context.WithCancel(t.Context())
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		if fetch, ok := req.(*kmsg.FetchRequest); ok && first(first(fetch.Topics).Partitions).FetchOffset == 7 {
			interrupt()
			<-t.Context().Done()
		}
		return logs.handle(req, resp)
	})
	c := b.dial(login.Config{})
	if _, err := c.Fetch(ctx, b.replica(0), 7, 1, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
	if _, err := c.MetadataOf(t.Context(), b.Broker, nil); err != nil {
		t.Error(err)
	}
	if f, err := c.Fetch(t.Context(), b.replica(1), 0, 1, 0); err != nil || !f.hasBatch() {
		t.Errorf("got %+v and %v, want a batch", f, err)
	}
}

// TestSilentBroker: a request without a time limit of its own fails after request.timeout.ms.
func TestSilentBroker(t *testing.T) {
	fixture.Long(t)
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		if req.Key() == kmsg.ListGroups.Int16() {
			<-t.Context().Done()
		}
		return true
	})
	_, err := b.dial(login.Config{Timeout: 5 * time.Second}).Groups(t.Context())
	if !IsUnanswered(err) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a broker that doesn't answer", err)
	}
}
