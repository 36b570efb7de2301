package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/internal/kafka/login"
)

// errClosedIdle is the error of a write to a connection that the peer has closed since its last answer.
var errClosedIdle = fmt.Errorf("the idle connection was closed: %w", syscall.EPIPE)

// conn is a connection that refuses to send a request if the peer has closed it. Brokers and load balancers close idle
// connections, and nobody reads from those. A request that was sent there would fail as if the broker might have carried
// it out. If no byte was sent, franz-go sends the request on a new connection.
type conn struct {
	net.Conn
	socket syscall.RawConn
	// answered is set after the first answer. Before that, the peer may have sent its reason for closing: a TLS alert.
	answered atomic.Bool
}

// dialer connects with the settings of a login.
type dialer login.Config

// dial connects to a broker.
func (d dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	opened, err := login.Config(d).Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	plain := opened
	if secure, ok := opened.(interface{ NetConn() net.Conn }); ok {
		plain = secure.NetConn()
	}
	socket, err := plain.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	return &conn{Conn: opened, socket: socket}, nil
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	if c.answered.Load() && c.isClosedByPeer() {
		return 0, errClosedIdle
	}
	return c.Conn.Write(b)
}

// isClosedByPeer asks the kernel, without waiting. If that fails, it returns false, and the request finds out.
func (c *conn) isClosedByPeer() (closed bool) {
	err := c.socket.Control(func(fd uintptr) {
		events, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		closed = err == nil && events > 0
	})
	return err == nil && closed
}
