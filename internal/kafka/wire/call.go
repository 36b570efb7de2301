package wire

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/recycle"
)

// Kind says what can delay the answer to a request.
type Kind int

// The kinds of requests.
const (
	// Quick requests are answered from the broker's memory.
	Quick Kind = iota
	// Admin requests wait for the controller or for replicas.
	Admin
	// Fetch is for fetches whose records exist.
	Fetch
	// Poll is for fetches that wait for records. No other request is sent behind one.
	Poll
	// Produce requests wait for replicas.
	Produce
	kinds
)

// Request is a request of some kind. It is encoded just before it is written, in the newest version that both sides know.
type Request struct {
	kmsg.Request
	Kind Kind
	// After, unless it is nil, is a call that the broker must carry out first. If that fails, this request isn't sent.
	After *Call
	// Wait is how long the request allows the broker to delay its answer.
	Wait time.Duration
	// Detach, unless it is nil, gets the answer before the next one is read. It reports whether it has copied all bytes of the
	// answer that are needed.
	Detach func(kmsg.Response) bool
}

// A Call is a request on its way.
type Call struct {
	broker *Broker
	req    Request
	// done is closed when resp and err are set. They don't change after that.
	done  chan struct{}
	ended bool
	resp  kmsg.Response
	err   error
	// frame has the bytes of resp.
	frame []byte

	// conn is nil while the call is in the queue.
	conn *conn
	// requeued is set once a connection has failed before the request was written.
	requeued bool
	// written is when the last bytes of the request were written, or zero before the first.
	written       time.Time
	correlationID int32
}

// Start sends a request, without waiting for anything.
func (b *Broker) Start(req Request) *Call {
	c := &Call{broker: b, req: req, done: make(chan struct{})}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue = append(b.queue, c)
	b.dispatch()
	return c
}

// Wait returns the answer. If the context ends first, it abandons the call, and returns at once.
func (c *Call) Wait(ctx context.Context) (kmsg.Response, error) {
	if err := c.broker.Await(ctx, c.req.Kind, c.done); err != nil {
		c.Abandon(err)
	}
	return c.resp, c.err
}

// Abandon ends the call with an error, unless it has ended. Its request isn't sent any more, and an answer is dropped.
func (c *Call) Abandon(cause error) {
	b := c.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.conn != nil && c.written.IsZero() {
		c.conn.calls = slices.DeleteFunc(c.conn.calls, func(other *Call) bool { return other == c })
	}
	c.fail(cause)
	b.dispatch()
}

// Connected returns when the connection of an answered call was opened.
func (c *Call) Connected() time.Time { return c.conn.opened }

// Recycler returns a function that lets later answers use the memory of this call's answer. It may be called once, when nobody
// uses any bytes of the answer.
func (c *Call) Recycler() func() {
	frame := c.frame
	return func() { recycle.Put(frame) }
}

// The caller of the methods below must hold the broker's lock.

func (c *Call) fail(cause error) {
	if c.written.IsZero() {
		cause = NotSent(cause)
	}
	c.end(nil, cause)
}

func (c *Call) end(resp kmsg.Response, err error) {
	if c.ended {
		return
	}
	c.ended = true
	c.resp = resp
	c.err = err
	c.req.After = nil // a chain of calls must not keep all its answers
	close(c.done)
}
