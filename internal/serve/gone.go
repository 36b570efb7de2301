package serve

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/system"
)

// The work for a request ends with conn.ctx: when the server stops, when it closes the connection, or when the client has gone.
// Handlers loop with whileWanted, and wait only together with that context.

// whileWanted is like slices.All, but stops when nobody waits for the answer any more.
func whileWanted[E any](c *conn, all []E) iter.Seq2[int, E] {
	return func(yield func(int, E) bool) {
		for i, e := range all {
			if c.ctx.Err() != nil || !yield(i, e) {
				return
			}
		}
	}
}

// turns limits how many requests do one kind of work at a time. So the others wait where they can be ended.
type turns chan struct{}

// await waits for a turn. If it returns true, the caller must call end.
func (t turns) await(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// try is like await, but doesn't wait.
func (t turns) try() bool {
	select {
	case t <- struct{}{}:
		return true
	default:
		return false
	}
}

func (t turns) end() { <-t }

// errGone is the cause of conn.ctx if the client has closed the connection during a request.
var errGone = errors.New("the client has gone")

// lookInterval is how often a lookout looks.
const lookInterval = 500 * time.Millisecond

// A lookout notices that a client has gone during a long request.
//
// A client that has only shut down writing looks like one that has closed its socket, until it is sent something. So the lookout
// sends the first byte of the response's size ahead, which is 0. A closed socket answers that with a reset.
type lookout struct {
	// abandon ends conn.ctx.
	abandon context.CancelCauseFunc

	mu    sync.Mutex
	timer *time.Timer
	// armed is set while the timer runs. So most requests don't touch it.
	armed bool
	// watching is set from a request until its response. long is set once it has been seen.
	watching, long bool
	sentAhead      bool
}

// watch begins to watch over a request. A producer with acks=0 needn't stay until its records are stored.
func (c *conn) watch(req kmsg.Request) {
	if isUnanswered(req) {
		return
	}
	l := &c.lookout
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watching = true
	l.long = false
	switch {
	case l.timer == nil:
		l.timer = time.AfterFunc(lookInterval, c.look)
	case !l.armed:
		l.timer.Reset(lookInterval)
	}
	l.armed = true
}

func isUnanswered(req kmsg.Request) bool {
	produce, ok := req.(*kmsg.ProduceRequest)
	return ok && produce.Acks == 0
}

func (c *conn) look() {
	l := &c.lookout
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.watching && l.long && c.isGone() {
		l.watching = false
		l.abandon(errGone)
	}
	l.long = true
	l.armed = l.watching
	if l.armed {
		l.timer.Reset(lookInterval)
	}
}

// isGone reports whether the client is known to have gone. The caller must hold the lookout's mu.
func (c *conn) isGone() bool {
	state := c.socketState()
	halfClosed := state.PeerClosed && state.Writable && !state.Broken
	if halfClosed && !c.lookout.sentAhead {
		c.lookout.sentAhead = true
		if c.send([]byte{0}) != nil {
			return true
		}
		state = c.socketState()
	}
	return state.Broken
}

// socketState asks the kernel, without waiting.
func (c *conn) socketState() (state system.SocketState) {
	err := c.control(func(fd int) { state = system.StateOf(fd) })
	if err != nil {
		return system.SocketState{Broken: true}
	}
	return state
}

// stop ends the watch before bytes of a response are sent. It returns those that the client still lacks.
func (l *lookout) stop(response []byte) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watching = false
	if !l.sentAhead || len(response) == 0 {
		return response, nil
	}
	l.sentAhead = false
	if response[0] != 0 {
		return nil, errHalfClosed
	}
	return response[1:], nil
}

// drain stores the records with acks=0 that a client has sent before it went, behind the request that was given up.
func (c *conn) drain() error {
	c.late.await()
	c.ctx = c.open
	for {
		b, err := c.readRequest()
		if err == nil {
			err = c.storeUnanswered(b)
		}
		c.releaseRequest()
		if err != nil {
			return err
		}
	}
}

func (c *conn) storeUnanswered(b []byte) error {
	h, body, err := parseHeader(b)
	if err != nil || h.key != produceKey {
		return err
	}
	req, err := c.decode(h, body)
	if err == nil && isUnanswered(req) {
		c.counted.requests[h.key].Add(1)
		c.produce(req.(*kmsg.ProduceRequest))
	}
	return err
}
