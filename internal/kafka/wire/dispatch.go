package wire

import (
	"slices"
	"time"
)

// mostOfKind is how many connections the requests of a kind are spread over. Several carry more than one, because each has
// its own TCP window. A poll never shares its connection, so callers must share their polls.
var mostOfKind = [kinds]int{Quick: 1, Admin: 1, Fetch: 3, Produce: 3}

// enoughConns is the number of connections from which only a kind without any gets another one.
const enoughConns = 4

// dispatch gives connections to the calls in the queue, and opens more if they help. The caller of all methods in this file
// must hold mu.
func (b *Broker) dispatch() {
	for _, c := range slices.Clone(b.conns) {
		c.retireIfUnfit()
	}
	var lacking [kinds]int
	b.queue = slices.DeleteFunc(b.queue, func(c *Call) bool { return b.place(c, &lacking) })
	b.openFor(lacking)
}

// place reports whether a call leaves the queue. lacking counts the calls that would have taken a new connection.
func (b *Broker) place(c *Call, lacking *[kinds]int) bool {
	after := c.req.After
	switch {
	case c.ended:
		return true
	case b.pool.ctx.Err() != nil:
		c.fail(ErrClosed)
		return true
	case after != nil && after.err != nil:
		c.fail(after.err)
		return true
	case time.Now().Before(b.heldUntil(c.req.Kind)):
		return false
	}
	conn := b.connFor(c, lacking)
	if conn != nil {
		conn.add(c)
	}
	return conn != nil
}

// connFor returns the connection for a call, or nil if it should wait.
func (b *Broker) connFor(c *Call, lacking *[kinds]int) *conn {
	if after := c.req.After; after != nil && !after.ended {
		if after.conn == nil || after.conn.retired {
			return nil
		}
		return after.conn
	}
	kind := c.req.Kind
	busy := b.busyWith(kind)
	isFull := len(busy) > 0 && (len(busy) >= b.mostFor(kind) || len(b.busy()) >= enoughConns)
	if idle := b.idleConn(); idle != nil && (!isFull || kind == Poll) {
		return idle
	}
	if !isFull || kind == Poll {
		lacking[kind]++
	}
	return b.sharedConn(kind, busy, isFull)
}

// sharedConn returns the busy connection on which a request follows others, or nil if it should wait.
func (b *Broker) sharedConn(kind Kind, busy []*conn, isFull bool) *conn {
	switch {
	case len(busy) == 0 && b.logins.isBlocked():
		return leastBusy(b.usable())
	case len(busy) == 0 && kind == Fetch: // that is sooner than a login
		return leastBusy(b.busyWith(Quick))
	case kind == Poll && !b.logins.isBlocked():
		return nil
	case isFull || !b.expectsConn():
	case kind == Produce:
		return nil // the requests after it would stay on this connection, too
	case kind == Fetch && b.areFetchesSlow():
		return nil // a new connection is probably ready sooner
	}
	return leastBusy(busy)
}

// expectsConn reports whether a call that waits will soon get a new connection.
func (b *Broker) expectsConn() bool {
	return b.logins.isQuick() && (b.logins.opening > 0 || len(b.usable()) < enoughConns)
}

// areFetchesSlow reports whether the TCP window seems to limit fetches. By default, a broker's is about 100 KB.
func (b *Broker) areFetchesSlow() bool {
	const slow = 80 * time.Millisecond
	return b.fetchTime > b.roundTrip+slow
}

// mostFor returns how many connections a kind may have now. Under a quota, more than one don't help.
func (b *Broker) mostFor(kind Kind) int {
	switch {
	case b.isLimited(kind):
		return 1
	case kind == Fetch && b.areFetchesSlow():
		return enoughConns
	}
	return mostOfKind[kind]
}

// openFor opens connections for the calls that have lacked one.
func (b *Broker) openFor(lacking [kinds]int) {
	if lacking == [kinds]int{} {
		return
	}
	needed := 0
	useful := 0
	for kind := range kinds {
		busy := len(b.busyWith(kind))
		switch {
		case kind == Poll:
			needed += lacking[kind]
		case lacking[kind] > 0 && busy == 0:
			needed++
		case lacking[kind] > 0:
			useful += min(lacking[kind], b.mostFor(kind)-busy)
		}
	}
	open := len(b.usable())
	wanted := max(needed, min(needed+useful, enoughConns-open))
	if open == 0 { // the first login shows whether any works
		wanted = 1
	}
	if wanted > 0 && b.logins.isStuck() {
		wanted = max(wanted, b.logins.opening+1)
	}
	b.openUpTo(wanted)
}

// openExpected opens the connections that Connect wants. The first login shows whether any works.
func (b *Broker) openExpected() {
	open := len(b.usable())
	if open == 0 {
		b.openUpTo(min(b.expected, 1))
		return
	}
	b.openUpTo(b.expected - open)
	b.expected = 0
}

// openUpTo begins logins until some number of them are under way.
func (b *Broker) openUpTo(logins int) {
	for b.logins.opening < logins && (len(b.usable()) == 0 || !b.logins.isBlocked()) {
		b.logins.opening++
		b.logins.stuck = time.Now().Add(stuckTime)
		go b.open()
	}
}

// usable returns the connections that take requests.
func (b *Broker) usable() []*conn {
	return slices.DeleteFunc(slices.Clone(b.conns), func(c *conn) bool { return c.retired })
}

// busy returns the usable connections on which a request would have to wait.
func (b *Broker) busy() []*conn {
	return slices.DeleteFunc(b.usable(), func(c *conn) bool { return c.isIdle() && !c.isMuted() })
}

func (b *Broker) busyWith(kind Kind) []*conn {
	return slices.DeleteFunc(b.busy(), func(c *conn) bool { return c.kind != kind })
}

// idleConn returns the idle connection that has answered last, or nil. So those that aren't needed get closed.
func (b *Broker) idleConn() (newest *conn) {
	for _, c := range b.usable() {
		if c.isIdle() && !c.isMuted() && (newest == nil || c.heard().After(newest.heard())) {
			newest = c
		}
	}
	return newest
}

func leastBusy(conns []*conn) *conn {
	if len(conns) == 0 {
		return nil
	}
	return slices.MinFunc(conns, func(a, b *conn) int { return len(a.calls) - len(b.calls) })
}

// dispatchAt makes sure that dispatch is called at a time.
func (b *Broker) dispatchAt(at time.Time) {
	time.AfterFunc(time.Until(at), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.dispatch()
	})
}
