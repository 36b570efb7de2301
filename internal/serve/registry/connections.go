package registry

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
)

const (
	// mostConnections can be open.
	mostConnections = 256
	// grace is how long a client may be silent or slow while another one waits for its place.
	grace = 500 * time.Millisecond
)

// connections limits the open connections, in such a way that silent or slow clients can't keep others out.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]*connection
}

type connection struct {
	// since is when the server has begun to wait for the client. It is zero while the server works for it.
	since time.Time
	end   context.CancelFunc
}

// connectionKey is the key of the *connection in the context of a request.
type connectionKey struct{}

// admit returns the context of a new connection, once there is a place for it. Meanwhile the server accepts no other.
func (all *connections) admit(ctx context.Context, conn net.Conn) context.Context {
	for !all.makeRoom() && ctx.Err() == nil {
		_ = timelimit.Sleep(ctx, grace/50) // the loop notices the end
	}
	ctx, end := context.WithCancel(ctx)
	c := &connection{since: time.Now(), end: end}
	context.AfterFunc(ctx, func() { hangUp(conn) })
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open[conn] = c
	return context.WithValue(ctx, connectionKey{}, c)
}

// hangUp closes a connection without TLS's last message, for which it might have to wait.
func hangUp(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close() // the server may have closed it
}

// makeRoom reports whether there is a free place. At the limit, it ends the connection that has been waited for the longest.
func (all *connections) makeRoom() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.open) < mostConnections {
		return true
	}
	var slowest net.Conn
	earliest := time.Now().Add(-grace)
	for conn, c := range all.open {
		if !c.since.IsZero() && c.since.Before(earliest) {
			slowest = conn
			earliest = c.since
		}
	}
	return all.remove(slowest)
}

// remove ends a connection, and reports whether it was open. The caller must hold mu.
func (all *connections) remove(conn net.Conn) bool {
	c, isOpen := all.open[conn]
	if isOpen {
		c.end()
		delete(all.open, conn)
	}
	return isOpen
}

// noteState frees the place of a connection that the server has closed.
func (all *connections) noteState(conn net.Conn, state http.ConnState) {
	if state == http.StateClosed {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.remove(conn)
	}
}

// isFull reports whether a new client would have to wait.
func (all *connections) isFull() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.open) >= mostConnections
}

// workFor calls a function, during which the connection of a request keeps its place.
func (all *connections) workFor(r *http.Request, work func()) {
	all.setSince(r, time.Time{})
	work()
	all.setSince(r, time.Now())
}

func (all *connections) setSince(r *http.Request, since time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if c, ok := r.Context().Value(connectionKey{}).(*connection); ok {
		c.since = since
	}
}
