package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
)

// errAfterFailed is the error of a part that had to follow another one.
var errAfterFailed = errors.New("the request before this one has failed")

// A queue puts the parts of several callers into shared requests to one broker. It fills a request only when a connection
// writes it, so all parts that have come by then can share it. It is safe for concurrent use.
type queue[T any] struct {
	broker *wire.Broker
	kind   wire.Kind
	byName bool
	rules  queueRules[T]

	// mu also guards the parts and the requests.
	mu      sync.Mutex
	waiting []*part[T] // oldest first
	// next is the request that has been started, but not filled. sent has the others in flight.
	next      *sharedRequest[T]
	sent      []*sharedRequest[T]
	lingering bool
}

// queueRules say how the parts of some type share a request.
type queueRules[T any] interface {
	// newRequest returns a request without parts, and the first version that has topic IDs instead of names.
	newRequest() (_ kmsg.Request, withIDs int16)
	// fill adds the first of some parts to a request, and those others that fit. It returns them.
	fill(req kmsg.Request, parts []*part[T]) []*part[T]
}

// queueKey tells the queues of a client apart.
type queueKey struct {
	address string
	kind    wire.Kind
	// index is the isolation level of fetches and searches, and one of several connections for batches.
	index  int
	byName bool
}

// queueFor returns the queue or the poller with a key, and creates it if necessary.
func queueFor[Q any](c *Client, key queueKey, create func(*wire.Broker) *Q) *Q {
	q, ok := c.queues.Load(key)
	if !ok {
		q, _ = c.queues.LoadOrStore(key, create(c.pool.Broker(key.address)))
	}
	return q.(*Q)
}

// A part is what one caller wants of a request.
type part[T any] struct {
	value T
	// ctx keeps the part from being sent once it has ended.
	ctx context.Context
	// since gives the part its place in the queue.
	since time.Time
	// isUrgent is set if waiting for more parts wouldn't save a request.
	isUrgent bool
	// isPatient is set if it waits a moment for more parts even on a fast or idle connection.
	isPatient bool
	// after, unless it is nil, is a part that must be sent before this one.
	after *part[T]

	request *sharedRequest[T] // nil while it waits
	// done is closed when resp and err are set.
	done  chan struct{}
	ended bool
	resp  kmsg.Response
	err   error
}

func newPart[T any](ctx context.Context, value T) *part[T] {
	return &part[T]{value: value, ctx: ctx, since: time.Now(), done: make(chan struct{})}
}

func (p *part[T]) end(resp kmsg.Response, err error) {
	if p.ended {
		return
	}
	p.ended = true
	p.resp = resp
	p.err = err
	p.after = nil // a chain of parts must not keep all their batches
	close(p.done)
}

// add has some parts sent.
func (q *queue[T]) add(parts ...*part[T]) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range parts {
		i := len(q.waiting)
		for i > 0 && q.kind == wire.Fetch && q.waiting[i-1].since.After(p.since) {
			i--
		}
		q.waiting = slices.Insert(q.waiting, i, p)
	}
	q.advance(true)
}

// wait returns the answer to the request with a part. If the context ends first, the part isn't sent any more.
func (q *queue[T]) wait(ctx context.Context, p *part[T]) (kmsg.Response, error) {
	if err := q.broker.Await(ctx, q.kind, p.done); err != nil {
		q.abandon(p, err)
	}
	return p.resp, p.err
}

func (q *queue[T]) abandon(p *part[T], cause error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	r := p.request
	if r == nil {
		p.end(nil, wire.NotSent(cause))
		return // the next request drops it
	}
	p.end(nil, cause)
	if !slices.ContainsFunc(r.parts, func(p *part[T]) bool { return !p.ended }) {
		q.remove(r)
		r.call.Abandon(context.DeadlineExceeded)
	}
}

// The caller of the methods up to dropEnded must hold mu.

// advance starts the next request, unless it is better to wait for more parts.
func (q *queue[T]) advance(mayLinger bool) {
	mostSmall := 5
	if q.kind == wire.Fetch { // they have several connections
		mostSmall *= 2
	}
	if q.next != nil || len(q.waiting) == 0 {
		return
	}
	if len(q.sent) > 0 && q.kind == wire.Fetch && q.broker.IsLimited(q.kind) {
		return // under a quota, small fetches would keep a large one from ever getting its turn
	}
	isUrgent := q.waiting[0].isUrgent || q.waiting[len(q.waiting)-1].isUrgent
	const longestLinger = 2 * time.Millisecond
	linger := min(q.broker.RoundTrip()/16, longestLinger)
	isPatient := mayLinger && q.waiting[0].isPatient && q.waiting[len(q.waiting)-1].isPatient
	if isPatient {
		linger = longestLinger
	}
	switch {
	case len(q.sent) == 0 && !isPatient, isUrgent:
		q.start()
	case q.smallInFlight() >= mostSmall:
	case !mayLinger, linger < 500*time.Microsecond: // no timer is that exact
		q.start()
	case !q.lingering:
		q.lingering = true
		time.AfterFunc(linger, q.endLinger)
	}
}

// smallInFlight returns how many requests are in flight, without the fetches that can't share theirs.
func (q *queue[T]) smallInFlight() (n int) {
	for _, r := range q.sent {
		if q.kind != wire.Fetch || !r.parts[0].isUrgent {
			n++
		}
	}
	return n
}

func (q *queue[T]) start() {
	req, withIDs := q.rules.newRequest()
	r := &sharedRequest[T]{Request: req, queue: q}
	started := wire.Request{Request: r, Kind: q.kind}
	if q.kind != wire.Quick {
		started.Wait = produceTimeout
	}
	if q.byName {
		started.Request = byName{r, withIDs}
	}
	if q.kind == wire.Fetch {
		started.Detach = r.detachFetched
	}
	if q.kind == wire.Produce && len(q.sent) > 0 {
		started.After = q.sent[len(q.sent)-1].call
	}
	q.next = r
	r.call = q.broker.Start(started)
	go q.finish(r)
}

func (q *queue[T]) remove(r *sharedRequest[T]) {
	q.sent = slices.DeleteFunc(q.sent, func(other *sharedRequest[T]) bool { return other == r })
}

// dropEnded removes the parts that must not be sent any more.
func (q *queue[T]) dropEnded() {
	q.waiting = slices.DeleteFunc(q.waiting, func(p *part[T]) bool {
		switch {
		case p.ended:
		case p.ctx.Err() != nil:
			p.end(nil, wire.NotSent(p.ctx.Err()))
		case p.after != nil && p.after.err != nil:
			p.end(nil, wire.NotSent(errAfterFailed))
		}
		return p.ended
	})
}

func (q *queue[T]) endLinger() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lingering = false
	q.advance(false)
}

// finish passes the answer to a request to its parts.
func (q *queue[T]) finish(r *sharedRequest[T]) {
	resp, err := r.call.Wait(context.Background())
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.next == r { // there is no connection, and all parts have waited for one
		q.next = nil
		r.parts = q.waiting
		q.waiting = nil
		err = wire.NotSent(err)
	}
	for _, p := range r.parts {
		p.end(resp, err)
	}
	q.remove(r)
	q.advance(true)
}

// A sharedRequest is a request that takes its parts from a queue when it is encoded.
type sharedRequest[T any] struct {
	kmsg.Request
	queue *queue[T]
	call  *wire.Call
	parts []*part[T]
}

// AppendTo implements kmsg.Request. It holds the lock, so that the bytes of an abandoned part are never read.
func (r *sharedRequest[T]) AppendTo(b []byte) []byte {
	q := r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.next != r { // the connection has failed meanwhile
		return r.Request.AppendTo(b)
	}
	q.dropEnded()
	if len(q.waiting) > 0 {
		r.parts = q.rules.fill(r.Request, q.waiting)
		q.sent = append(q.sent, r)
	}
	for _, p := range r.parts {
		p.request = r
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(p *part[T]) bool { return p.request != nil })
	q.next = nil
	q.advance(true)
	return r.Request.AppendTo(b)
}
