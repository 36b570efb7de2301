package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// faulty returns a handler that is slow, hangs up before or after its work, and names quotas, all at random.
func faulty(logs *testLogs) handler {
	return func(req kmsg.Request, resp kmsg.Response) bool {
		time.Sleep(fixture.RandomDuration(time.Millisecond))
		fault := fixture.SharedRand.IntN(40)
		if fault == 0 {
			return false
		}
		logs.handle(req, resp)
		if throttled, ok := resp.(kmsg.SetThrottleResponse); ok && fault == 1 {
			throttled.SetThrottle(3)
			if fetch, ok := resp.(*kmsg.FetchResponse); ok {
				fetch.Topics = nil
			}
		}
		return fault != 2
	}
}

// interrupted returns a context that sometimes ends within milliseconds.
func interrupted(t *testing.T) (context.Context, context.CancelFunc) {
	if fixture.SharedRand.IntN(5) > 0 {
		return context.WithCancel(t.Context())
	}
	return context.WithTimeout(t.Context(), fixture.RandomDuration(3*time.Millisecond))
}

// TestFaults: whatever fails or is interrupted, each call ends. No batch is stored twice, after a gap in its chain, or although it
// was said not to be sent. Readers get the batch at their offset.
func TestFaults(t *testing.T) {
	const partitions, chains = 12, 40
	logs := newTestLogs()
	var isFaulty atomic.Bool
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool { return !isFaulty.Load() || faulty(logs)(req, resp) })
	c := b.dial(login.Config{MaxRequestBytes: 5000})
	isFaulty.Store(true)
	results := make([][]Produced, partitions)
	var writers, readers sync.WaitGroup
	var isWritten atomic.Bool
	for p := range partitions {
		writers.Go(func() {
			for range chains {
				results[p] = append(results[p], sendChain(t, c, b.replica(p), len(results[p]))...)
			}
		})
		readers.Go(func() { readAlong(t, c.Poll, b.replica(p), logs, &isWritten) })
		readers.Go(func() { readAlong(t, c.Fetch, b.replica(p), logs, &isWritten) })
		readers.Go(func() { askAlong(t, c, b.Broker, &isWritten) })
	}
	writers.Wait()
	isWritten.Store(true)
	readers.Wait()
	for p := range partitions {
		logs.locked(func() { checkStored(t, logs.batches[int32(p)], results[p]) })
	}
}

const chainLength = 4

// sendChain sends batches with consecutive numbers, each after the one before.
func sendChain(t *testing.T, c *Client, r Replica, first int) (results []Produced) {
	ctx, cancel := interrupted(t)
	defer cancel()
	var sent []Sending
	var batches [][]byte
	var last Sending
	for i := range chainLength {
		batches = append(batches, testBatch(int(r.Number), first+i, 20+fixture.SharedRand.IntN(2000)))
		last = c.Send(ctx, r, batches[i], last)
		sent = append(sent, last)
		time.Sleep(fixture.RandomDuration(time.Millisecond))
	}
	for i, s := range sent {
		results = append(results, s.Wait())
		clear(batches[i])
	}
	return results
}

// checkStored compares a log with the results of its batches, by their numbers.
func checkStored(t *testing.T, log [][]byte, results []Produced) {
	offsets := map[int]int64{}
	for offset, batch := range log {
		n := int(binary.BigEndian.Uint32(batch[4:]))
		_, isRepeated := offsets[n]
		_, follows := offsets[n-1]
		if isRepeated || n%chainLength > 0 && !follows || NotAppended(results[n].Err) {
			t.Errorf("batch %d is at offset %d (repeated: %t, in order: %t): %+v", n, offset, isRepeated, follows, results[n])
		}
		offsets[n] = int64(offset)
	}
	for n, result := range results {
		offset, isStored := offsets[n]
		if result.Err == nil && (!isStored || offset != result.Offset) || result.Err != nil && !IsTemporary(result.Err) {
			t.Errorf("batch %d is at offset %d (stored: %t): %+v", n, offset, isStored, result)
		}
	}
}

// askAlong asks for metadata until all is written.
func askAlong(t *testing.T, c *Client, b Broker, isWritten *atomic.Bool) {
	for !isWritten.Load() {
		ctx, cancel := interrupted(t)
		_, err := c.MetadataOf(ctx, b, nil)
		cancel()
		if err != nil && !IsTemporary(err) {
			t.Error(err)
		}
	}
}

type fetchFunc func(context.Context, Replica, int64, int, time.Duration) (Fetched, error)

// readAlong reads a partition until it has reached the end of all that was written.
func readAlong(t *testing.T, fetch fetchFunc, r Replica, logs *testLogs, isWritten *atomic.Bool) {
	for offset := int64(0); ; {
		isLast := isWritten.Load()
		ctx, cancel := interrupted(t)
		f, err := fetch(ctx, r, offset, 500, 5*time.Millisecond)
		cancel()
		switch {
		case err != nil && IsTemporary(err):
		case err != nil:
			t.Error(err)
			return
		case offset < f.End:
			logs.locked(func() {
				if !bytes.Equal(f.Batches, logs.batches[r.Number][offset]) {
					t.Errorf("offset %d of partition %d has %d other bytes", offset, r.Number, len(f.Batches))
				}
			})
			offset++
		case isLast:
			return
		}
	}
}
