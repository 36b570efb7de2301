package serve

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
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

	"golang.org/x/sys/unix"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/serve/group"
)

// conn is the connection of a client. Only its goroutine uses it, except for cancel, opened and working.
type conn struct {
	*Server
	tcp *net.TCPConn
	// stream is tcp, or TLS on it.
	stream net.Conn
	in     *bufio.Reader
	// ctx ends with the connection. cancel closes it for a reason.
	ctx    context.Context
	cancel context.CancelCauseFunc
	opened time.Time
	// working is set once the client has logged in and sent a request.
	working atomic.Bool

	holdsMemory bool
	client      group.Client
	login       login
	// head has the header of the response to the current request, with room for its size.
	head []byte
}

func newConn(ctx context.Context, s *Server, tcp *net.TCPConn) *conn {
	c := &conn{Server: s, tcp: tcp, stream: tcp, opened: time.Now()}
	c.client.Host, _, _ = net.SplitHostPort(tcp.RemoteAddr().String())
	c.login.done = s.Users == nil
	if s.TLS != nil {
		c.stream = tls.Server(tcp, s.TLS)
	}
	c.in = bufio.NewReaderSize(c.stream, 1<<10)
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	context.AfterFunc(c.ctx, func() { _ = tcp.Close() }) // the client sees all that matters
	return c
}

// serve answers requests until the connection fails.
func (c *conn) serve() (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v\n%s", errBug, cause, debug.Stack())
		}
	}()
	for {
		request, err := c.readRequest()
		if err == nil {
			err = c.answer(request)
		}
		if c.memory.release(c); err != nil {
			return err
		}
	}
}

// end closes the connection, and logs why.
func (c *conn) end(err error) {
	c.cancel(err)
	err = context.Cause(c.ctx)
	reason, ok := errors.AsType[*closing](err)
	if !ok {
		c.Log.Debug("connection ended", slog.String("client", c.client.Host), slog.Any("cause", err))
		return
	}
	c.counted.close(reason.label)
	c.Log.Log(c.ctx, reason.level, "connection closed", slog.String("client", c.client.Host), slog.String("client-id", c.client.ID), slog.Any("cause", err))
}

const (
	// smallMessage is the size up to which a request or a response doesn't count against Limits.Memory. It is also the
	// limit before a login.
	smallMessage = 16 << 10
	// mostOtherRequest limits requests without records. It is enough to fetch 100,000 partitions.
	mostOtherRequest = 4 << 20
	// decodedFactor is how many times larger a request without records is in memory, with its response.
	decodedFactor = 16
)

// stallTime returns how long a client may take to log in, or to continue a request or a response.
func (c *conn) stallTime() time.Duration { return min(c.Idle, timelimit.Of(30*time.Second)) }

// readRequest reads the next request, without its size.
func (c *conn) readRequest() ([]byte, error) {
	deadline, late := time.Now().Add(c.Idle), errIdle
	if !c.login.done {
		deadline, late = c.opened.Add(c.stallTime()), errNoLogin
	}
	if err := c.tcp.SetDeadline(deadline); err != nil { // a TLS handshake also writes
		return nil, err
	}
	if secure, ok := c.stream.(*tls.Conn); ok {
		if err := secure.Handshake(); err != nil {
			return nil, handshakeError(timeoutAs(err, late))
		}
	}
	const sizeAndKey = 6
	head, err := c.in.Peek(sizeAndKey)
	if err != nil {
		return nil, timeoutAs(err, late)
	}
	size, key := int64(binary.BigEndian.Uint32(head)), int16(binary.BigEndian.Uint16(head[4:]))
	if err := c.checkSize(head, size, key); err != nil {
		return nil, err
	}
	_, _ = c.in.Discard(4) // these bytes are buffered
	request, err := c.readBody(size)
	if err == nil && size > smallMessage && key != produceKey {
		err = c.memory.take(c, (decodedFactor-1)*size)
	}
	return request, timeoutAs(err, errStalled)
}

func (c *conn) checkSize(head []byte, size int64, key int16) error {
	most := c.RequestBytes
	switch {
	case !c.login.done:
		most = min(most, smallMessage)
	case key != produceKey:
		most = min(most, mostOtherRequest)
	}
	switch {
	case size <= most:
		return nil
	case head[0] == 22 && head[1] == 3:
		return errUnexpectedTLS
	case string(head[:4]) == "GET ":
		return errHTTP
	}
	return fmt.Errorf("%w: %d bytes, but the limit is %d", errTooLarge, size, most)
}

// readBody takes memory as the bytes arrive. So a client that only announces a large request takes little.
func (c *conn) readBody(size int64) ([]byte, error) {
	var body []byte
	for have := int64(0); have < size; have = int64(len(body)) {
		more := min(size-have, max(have, smallMessage))
		if size > smallMessage {
			if err := c.memory.take(c, more); err != nil {
				return nil, err
			}
		}
		if c.login.done && int64(c.in.Buffered()) < more {
			if err := c.tcp.SetReadDeadline(time.Now().Add(c.stallTime())); err != nil {
				return nil, err
			}
		}
		body = slices.Grow(body, int(more))[:have+more]
		if _, err := io.ReadFull(c.in, body[have:]); err != nil {
			return nil, err
		}
	}
	return body, nil
}

// timeoutAs replaces the error for a deadline.
func timeoutAs(err, reason error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return reason
	}
	return err
}

// mostAtOnce is how many bytes a client must take within stallTime.
const mostAtOnce = 1 << 20

// write sends bytes.
func (c *conn) write(b []byte) error {
	for chunk := range slices.Chunk(b, mostAtOnce) {
		if err := c.tcp.SetWriteDeadline(time.Now().Add(c.stallTime())); err != nil {
			return err
		}
		n, err := c.stream.Write(chunk)
		if c.counted.sent.Add(int64(n)); err != nil {
			return timeoutAs(err, errStalled)
		}
	}
	return nil
}

// await waits for the answer of a group. That can take minutes, so it also looks whether the client is still there.
func await[T any](c *conn, answer <-chan *T) *T {
	c.memory.release(c) // the group has copied what it needs
	look := time.NewTicker(5 * time.Second)
	defer look.Stop()
	for {
		select {
		case resp := <-answer:
			return resp
		case <-c.ctx.Done():
			return new(T) // it can't be sent
		case <-look.C:
			if c.hasHungUp() {
				c.cancel(io.EOF)
			}
		}
	}
}

func (c *conn) hasHungUp() (gone bool) {
	err := c.control(func(fd int) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, _ := unix.Poll(polled, 0) // the next look tries again
		gone = n > 0
	})
	return gone || err != nil
}

// control calls a function with the socket's descriptor.
func (c *conn) control(use func(fd int)) error {
	raw, err := c.tcp.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { use(int(fd)) })
}
