package wire

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/recycle"
)

const (
	// idleTime is how long an unused connection stays open. It is less than connections.max.idle.ms in a broker.
	idleTime = 2 * time.Minute
	// suspectTime is how long a connection with an abandoned call may be silent, and still get new ones.
	suspectTime = time.Second
)

// conn is a connection that has logged in. One goroutine writes its requests, and one reads the answers.
type conn struct {
	*socket
	broker *Broker
	opened time.Time
	// expires is when its login ends (KIP-368), or zero.
	expires time.Time
	// wake tells the writer of new calls.
	wake chan struct{}

	// The broker's lock guards the fields below.
	kind Kind
	// calls wait for their answers, in order. Those that are written come first.
	calls []*Call
	// muted is when the broker reads the next request, after it has named a quota.
	muted time.Time
	// A retired connection gets no new calls, and is closed when nobody waits for it.
	used, retired, closed bool
	watchdog              *time.Timer
}

// start adds the connection to its broker. The caller of all methods up to write must hold the broker's lock.
func (c *conn) start() {
	c.opened = time.Now()
	c.wake = make(chan struct{}, 1)
	c.watchdog = time.AfterFunc(idleTime, c.watch)
	c.broker.conns = append(c.broker.conns, c)
	go c.run(c.write)
	go c.run(c.read)
}

func (c *conn) isIdle() bool  { return len(c.calls) == 0 }
func (c *conn) isMuted() bool { return time.Now().Before(c.muted) }

// add has a call written after the others.
func (c *conn) add(call *Call) {
	if c.isIdle() {
		c.watchdog.Reset(suspectTime)
	}
	if c.isIdle() || c.kind == Quick {
		c.kind = call.req.Kind
	}
	call.conn = c
	c.used = true
	c.calls = append(c.calls, call)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// silence returns how long nothing has come, although the broker was free to answer the oldest call.
func (c *conn) silence() time.Duration {
	if c.isIdle() || c.calls[0].written.IsZero() {
		return 0
	}
	return min(time.Since(c.calls[0].written), time.Since(c.heard()), time.Since(c.muted))
}

// retireIfUnfit stops using a connection whose login ends, or that may be dead.
func (c *conn) retireIfUnfit() {
	isNew := !c.used && time.Since(c.opened) < suspectTime // however short its login is, it carries a request
	hasExpired := !isNew && !c.expires.IsZero() && time.Now().After(c.expires)
	isSuspect := c.silence() > suspectTime && slices.ContainsFunc(c.calls, func(call *Call) bool { return call.ended })
	c.retired = c.retired || hasExpired || isSuspect
	if c.retired && !slices.ContainsFunc(c.calls, func(call *Call) bool { return !call.ended }) {
		c.close(errRetired)
	}
}

// close fails the calls that were written. The others go back to the queue, once.
func (c *conn) close(cause error) {
	if c.closed {
		return
	}
	c.closed = true
	c.watchdog.Stop()
	close(c.wake)
	c.socket.close()
	b := c.broker
	b.conns = slices.DeleteFunc(b.conns, func(other *conn) bool { return other == c })
	var unsent []*Call
	for _, call := range c.calls {
		if call.ended || call.requeued || !call.written.IsZero() {
			call.fail(cause)
			continue
		}
		call.conn = nil
		call.requeued = true
		unsent = append(unsent, call)
	}
	c.calls = nil
	b.queue = append(unsent, b.queue...)
}

// fail closes the connection. If that costs an answer, the idle connections are probably dead, too.
func (c *conn) fail(cause error) {
	if c.closed {
		return
	}
	if !c.isIdle() {
		for _, other := range slices.Clone(c.broker.conns) {
			if other.isIdle() {
				other.close(errRetired)
			}
		}
	}
	c.close(cause)
}

// watch closes the connection if it has been idle or silent for too long.
func (c *conn) watch() {
	b := c.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	switch idle := time.Since(c.heard()); {
	case c.closed:
	case c.isIdle() && idle >= idleTime:
		c.close(errRetired)
	case c.isIdle():
		c.watchdog.Reset(idleTime - idle)
	case c.silence() > b.pool.config.Timeout+c.calls[0].req.Wait:
		c.fail(context.DeadlineExceeded)
	default:
		c.watchdog.Reset(suspectTime)
	}
	b.dispatch()
}

// run calls write or read, and closes the connection if that fails.
func (c *conn) run(loop func() error) {
	err := loop()
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	c.fail(err)
	c.broker.dispatch()
}

// write writes the calls until the connection is closed.
func (c *conn) write() error {
	for range c.wake {
		if err := c.writeUnwritten(); err != nil {
			return err
		}
	}
	return ErrClosed
}

func (c *conn) writeUnwritten() error {
	for {
		call, err := c.nextUnwritten()
		if call == nil {
			return err
		}
		if err := c.writeCall(call); err != nil {
			return err
		}
	}
}

// nextUnwritten returns the next call to write, or nil. From then on, the call counts as sent.
func (c *conn) nextUnwritten() (*Call, error) {
	b := c.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		i := slices.IndexFunc(c.calls, func(call *Call) bool { return call.written.IsZero() })
		if i < 0 {
			return nil, nil
		}
		if i == 0 && c.isClosedByPeer() { // a request would fail as if the broker might have carried it out
			return nil, errClosedIdle
		}
		call := c.calls[i]
		err := c.setVersion(call.req.Request)
		if after := call.req.After; err == nil && after != nil {
			err = after.err
		}
		if err == nil {
			call.written = time.Now()
			call.correlationID = c.nextCorrelationID()
			return call, nil
		}
		call.fail(err)
		c.calls = slices.Delete(c.calls, i, i+1)
		b.dispatch()
	}
}

func (c *conn) writeCall(call *Call) error {
	return c.writeRequest(call.req.Request, call.correlationID, func() {
		c.broker.mu.Lock()
		defer c.broker.mu.Unlock()
		call.written = time.Now()
	})
}

// read passes answers to their calls until the connection fails.
func (c *conn) read() error {
	for {
		frame, err := c.readFrame()
		if err != nil {
			return err
		}
		call := c.oldestWritten()
		if call == nil {
			return fmt.Errorf("%w: no request waits for it", errBadAnswer)
		}
		resp, err := decodeResponse(frame, call.req.Request, call.correlationID)
		if err != nil {
			return err
		}
		if detach := call.req.Detach; detach != nil && detach(resp) {
			recycle.Put(frame)
			frame = nil
		}
		c.answer(call, resp, frame)
	}
}

func (c *conn) oldestWritten() *Call {
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	if c.isIdle() || c.calls[0].written.IsZero() {
		return nil
	}
	return c.calls[0]
}

// answer ends the oldest call. A quota is noted first, so that it holds for the caller's next request.
func (c *conn) answer(call *Call, resp kmsg.Response, frame []byte) {
	c.noteThrottle(call.req.Kind, resp)
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	if c.closed {
		return
	}
	c.calls = slices.Delete(c.calls, 0, 1)
	if call.req.Kind == Fetch {
		c.broker.fetchTime = time.Since(call.written)
	}
	if !call.ended {
		call.frame = frame
	}
	call.end(resp, nil)
	c.broker.dispatch()
}
