package serve

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/serve/group"
)

// conn is the connection of a client. Only its goroutine uses it, except for cancel, lookout, opened and working, and
// for sending late answers.
type conn struct {
	*Server
	// Advertised is that of the listener that has accepted the connection.
	Advertised
	tcp *net.TCPConn
	// stream is tcp, or TLS on it.
	stream net.Conn
	in     *bufio.Reader
	// open ends with the connection. cancel closes it for a reason.
	open   context.Context
	cancel context.CancelCauseFunc
	// ctx ends with open, or when the lookout finds that the client has gone.
	ctx     context.Context
	lookout lookout
	opened  time.Time
	// working is set once the client has logged in and sent a request.
	working atomic.Bool

	holdsMemory bool
	client      group.Client
	login       login
	// head has the header of the response to the current request, with room for its size.
	head []byte
	// pooled has the current request if that is from a pool.
	pooled *[]byte
	// listedRecords counts the refused records of the current Produce.
	listedRecords atomic.Int32
	late          lateAnswers
}

func newConn(ctx context.Context, s *Server, tcp *net.TCPConn) *conn {
	c := &conn{Server: s, tcp: tcp, stream: tcp, opened: time.Now()}
	c.client.Host, _, _ = net.SplitHostPort(tcp.RemoteAddr().String())
	c.login.done = s.Users == nil
	if s.TLS != nil {
		c.stream = tls.Server(tcp, s.TLS)
	}
	c.in = bufio.NewReaderSize(c.stream, 1<<10)
	c.open, c.cancel = context.WithCancelCause(ctx)
	c.ctx, c.lookout.abandon = context.WithCancelCause(c.open)
	context.AfterFunc(c.open, func() { _ = tcp.Close() }) // the client sees all that matters
	return c
}

// serve answers requests until the connection fails.
func (c *conn) serve() (err error) {
	defer c.survive(func(bug error) { err = bug })
	defer c.late.close()
	for {
		request, err := c.readRequest()
		if err == nil {
			err = c.answer(request)
		}
		c.releaseRequest()
		if errors.Is(context.Cause(c.ctx), errGone) && c.login.done {
			return c.drain()
		}
		if err != nil {
			return err
		}
	}
}

// survive is deferred, and turns a panic into an error. So a bug ends only one connection.
func (*conn) survive(report func(error)) {
	if cause := recover(); cause != nil {
		report(fmt.Errorf("%w: %v\n%s", errBug, cause, debug.Stack()))
	}
}

// end closes the connection, and logs why.
func (c *conn) end(err error) {
	c.cancel(err)
	err = context.Cause(c.open)
	reason, ok := errors.AsType[*closing](err)
	if !ok {
		c.Log.Debug("connection ended", slog.String("client", c.client.Host), slog.Any("cause", err))
		return
	}
	c.counted.close(reason.label)
	c.Log.Log(c.ctx, reason.level, "connection closed", slog.String("client", c.client.Host), slog.String("client-id", c.client.ID), slog.Any("cause", err))
}

// stallTime returns how long a client may take to log in, or to continue a request or a response.
func (c *conn) stallTime() time.Duration { return min(c.Idle, timelimit.Of(30*time.Second)) }

// timeoutAs replaces the error for a deadline.
func timeoutAs(err, reason error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return reason
	}
	return err
}

// mostAtOnce is how many bytes a client must take within stallTime.
const mostAtOnce = 1 << 20

// write sends a response, or its next part, after the late answers to earlier requests.
func (c *conn) write(b []byte) error {
	if len(b) > 0 {
		c.late.await()
	}
	return c.writeNow(b)
}

func (c *conn) writeNow(b []byte) error {
	b, err := c.lookout.stop(b)
	if err != nil {
		return err
	}
	return c.send(b)
}

func (c *conn) send(b []byte) error {
	for chunk := range slices.Chunk(b, mostAtOnce) {
		if err := c.tcp.SetWriteDeadline(time.Now().Add(c.stallTime())); err != nil {
			return err
		}
		n, err := c.stream.Write(chunk)
		c.counted.sent.Add(int64(n))
		if err != nil {
			return timeoutAs(err, errStalled)
		}
	}
	return nil
}

// await waits for the answer of a group. That can take minutes, and holds up the other members. So a client that has shut down
// writing counts as gone here: behind a proxy, nothing else shows that it has died.
func await[T any](c *conn, answer <-chan *T) *T {
	c.memory.release(c, 0) // the group has copied what it needs
	look := time.NewTicker(5 * time.Second)
	defer look.Stop()
	for {
		select {
		case resp := <-answer:
			return resp
		case <-c.ctx.Done():
			return new(T) // it can't be sent
		case <-look.C:
			if c.socketState().PeerClosed {
				c.cancel(io.EOF)
			}
		}
	}
}

// control calls a function with the socket's descriptor.
func (c *conn) control(use func(fd int)) error {
	raw, err := c.tcp.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { use(int(fd)) })
}
