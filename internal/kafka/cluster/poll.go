package cluster

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/wire"
)

const (
	// pollTime is how long a broker waits for new records before it answers a poll.
	pollTime = 500 * time.Millisecond
	// joinTime is how often a caller fetches by itself while the poll in flight lacks its partition.
	joinTime = 20 * time.Millisecond
	// returnTime is how long polls go on for a partition without callers. Most come back as soon as they have passed on their
	// records, and then the poll in flight has their partition.
	returnTime = time.Second
)

// Poll is like Fetch, but at the end of the log it waits for a record, at most about as long as given. It may return none
// earlier. All callers share one fetch that waits in the broker.
func (c *Client) Poll(ctx context.Context, r Replica, offset int64, maxBytes int, wait time.Duration) (Fetched, error) {
	key := queueKey{r.Broker.Address, wire.Poll, int(r.isolation()), r.TopicID == [16]byte{}}
	p := queueFor(c, key, func(b *wire.Broker) *poller {
		return &poller{broker: b, byName: key.byName, room: c.requestRoom(), watches: map[naming.TopicPartition]*watch{}}
	})
	if resp := p.await(ctx, wanted{replica: &r, offset: offset, maxBytes: maxBytes, wait: wait}); resp != nil {
		f, err := c.fetched(ctx, resp, &r, offset)
		if err == nil && (f.hasBatch() || offset == f.End) {
			f.Batches = bytes.Clone(f.Batches)
			return f, nil
		}
	}
	f, err := c.Fetch(ctx, r, offset, maxBytes, 0) // it also gets the error that counts
	if err == nil {
		p.noteEnd(&r, f.End)
	}
	return f, err
}

// A poller keeps one fetch in flight for all partitions of a broker at whose end somebody waits.
type poller struct {
	broker *wire.Broker
	byName bool
	room   int

	mu      sync.Mutex
	watches map[naming.TopicPartition]*watch
	// inFlight is set from the start of a poll to its answer.
	inFlight bool
}

// A watch is a partition in the polls.
type watch struct {
	wanted
	// isPolled is set if the poll in flight has the partition at this offset.
	isPolled bool
	// callers wait for the offset. left is when the last one left.
	callers int
	left    time.Time
	// next is the answer to the next poll that has the partition.
	next *pollAnswer
}

// pollAnswer is an answer that callers wait for. resp is nil if the poll has failed.
type pollAnswer struct {
	done chan struct{}
	resp *kmsg.FetchResponse
}

// await returns an answer that has news for a fetch, or the last one within its time. It returns nil if the caller should
// fetch by itself.
func (p *poller) await(ctx context.Context, want wanted) *kmsg.FetchResponse {
	for end := time.Now().Add(want.wait); ; {
		w, answer, limit := p.join(want, time.Until(end))
		if w == nil {
			return nil
		}
		resp := answer.wait(ctx, limit)
		p.leave(w)
		if resp == nil || hasNews(resp, &want) || time.Until(end) < pollTime {
			return resp
		}
	}
}

func (a *pollAnswer) wait(ctx context.Context, limit time.Duration) *kmsg.FetchResponse {
	select {
	case <-a.done:
		return a.resp
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return nil
}

// hasNews reports whether an answer says more than that the log still ends at the offset.
func hasNews(resp *kmsg.FetchResponse, want *wanted) bool {
	p := findFetched(resp, want.replica)
	return p == nil || p.ErrorCode != 0 || want.replica.endOf(p) != want.offset
}

// join adds a caller, and returns what it waits for, and how long at most. It returns no watch if the log is known to be longer.
func (p *poller) join(want wanted, left time.Duration) (*watch, *pollAnswer, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.watches[want.replica.name()]
	isSame := w != nil && *w.replica == *want.replica
	switch {
	case isSame && want.offset < w.offset && w.callers > 0:
		return nil, nil, 0
	case isSame && want.offset < w.offset && time.Since(w.left) < returnTime:
		w.left = time.Now() // the caller will be back for the end
		return nil, nil, 0
	case !isSame || want.offset != w.offset:
		if w != nil {
			w.answer(nil)
		}
		w = &watch{wanted: want, next: &pollAnswer{done: make(chan struct{})}}
		p.watches[want.replica.name()] = w
	}
	w.callers++
	if !p.inFlight {
		p.start()
	}
	if !w.isPolled {
		return w, w.next, min(left, joinTime)
	}
	return w, w.next, left
}

func (p *poller) leave(w *watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.callers--
	w.left = time.Now()
}

// noteEnd forgets a watch beyond the end of a log that has become shorter. It would keep callers from waiting.
func (p *poller) noteEnd(r *Replica, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w := p.watches[r.name()]; w != nil && w.callers == 0 && w.offset > end {
		delete(p.watches, r.name())
	}
}

// answer wakes the callers. The caller of this and of start must hold the poller's lock.
func (w *watch) answer(resp *kmsg.FetchResponse) {
	w.next.resp = resp
	close(w.next.done)
	w.next = &pollAnswer{done: make(chan struct{})}
	w.isPolled = false
}

// start sends a poll. If not all partitions fit, the random order of the map gives each its turn.
func (p *poller) start() {
	fetch := newFetchRequest()
	fetch.MaxWaitMillis = int32(pollTime.Milliseconds())
	topics := topicIndexes{}
	room := p.room
	for name, w := range p.watches {
		room -= partitionSize(name.Topic)
		switch {
		case w.callers == 0 && time.Since(w.left) > returnTime:
			delete(p.watches, name)
		case room >= 0:
			w.isPolled = true
			addToFetch(fetch, topics, &w.wanted)
		}
	}
	req := wire.Request{Request: fetch, Kind: wire.Poll, Wait: pollTime}
	if p.byName {
		req.Request = byName{fetch, fetchWithIDs}
	}
	p.inFlight = true
	go p.finish(p.broker.Start(req))
}

// finish passes on the answer to a poll. The callers that come back start the next one.
func (p *poller) finish(call *wire.Call) {
	answer, _ := call.Wait(context.Background()) // after an error, the callers fetch by themselves
	resp, _ := answer.(*kmsg.FetchResponse)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inFlight = false
	for name, w := range p.watches {
		if !w.isPolled {
			continue
		}
		w.answer(resp)
		if !w.advance(resp) {
			delete(p.watches, name)
		}
	}
}

// advance moves the offset to the end of the log. It returns false if the answer doesn't tell that.
func (w *watch) advance(resp *kmsg.FetchResponse) bool {
	if resp == nil {
		return false
	}
	p := findFetched(resp, w.replica)
	if p == nil || p.ErrorCode != 0 {
		return false
	}
	w.offset = max(w.offset, w.replica.endOf(p))
	return true
}
