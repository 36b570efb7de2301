package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
)

const (
	// loginsPerSecond is what the smallest brokers of MSK allow.
	loginsPerSecond = 4
	// After a refusal for that reason, the pause before each login doubles from firstPause to lastPause.
	firstPause, lastPause = 250 * time.Millisecond, 2 * time.Second
	// blockedTime is how long the open connections must do after another one has failed to open.
	blockedTime = 5 * time.Second
	// stuckTime is how long a login may take before another one begins beside it.
	stuckTime = 4 * time.Second
)

// logins paces the new connections to a broker.
type logins struct {
	// opening counts the connections that are being opened. stuck is when the latest one is overdue.
	opening int
	stuck   time.Time
	// begun has the times of the last logins. They may be in the future.
	begun [loginsPerSecond]time.Time
	// refused is set if the last login was one too many. pause is the time between logins since then.
	refused bool
	pause   time.Duration
	// blocked is when more connections may be tried again.
	blocked time.Time
}

func (l *logins) isBlocked() bool { return time.Now().Before(l.blocked) }

// isQuick reports whether a new connection can be expected within some round trips.
func (l *logins) isQuick() bool { return !l.refused && !l.isBlocked() }

// isStuck reports whether the connections that are being opened are overdue, and few enough to try another one.
func (l *logins) isStuck() bool { return l.opening < enoughConns && !time.Now().Before(l.stuck) }

// reserve returns when the next login may begin.
func (l *logins) reserve() time.Time {
	const second = 1050 * time.Millisecond // a broker's clock sees the logins a little later or earlier
	next := []time.Time{time.Now(), l.begun[0].Add(second), l.begun[len(l.begun)-1].Add(l.pause)}
	at := slices.MaxFunc(next, time.Time.Compare)
	copy(l.begun[:], l.begun[1:])
	l.begun[len(l.begun)-1] = at
	return at
}

// note notes the result of a login.
func (l *logins) note(err error) {
	l.refused = errors.Is(err, ErrTooManyLogins)
	if l.refused {
		l.pause = min(max(2*l.pause, firstPause), lastPause) + rand.N(firstPause/4) // other clients were refused at the same time
	} else {
		l.pause /= 2
	}
}

// open opens a connection, and adds it to the broker. If that fails, the waiting calls share the other connections, or fail.
func (b *Broker) open() {
	c, err := b.logInPaced()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.logins.opening--
	switch {
	case err == nil && b.pool.ctx.Err() != nil:
		c.socket.close()
	case err == nil:
		b.logins.blocked = time.Time{}
		c.start()
		b.openExpected()
	case len(b.usable()) > 0:
		b.logins.blocked = time.Now().Add(blockedTime)
	default:
		for _, call := range b.queue {
			call.fail(err)
		}
	}
	b.dispatch()
}

// logInPaced logs in when it is this connection's turn. It tries again while the broker has too many logins, unless there
// is another connection to use.
func (b *Broker) logInPaced() (*conn, error) {
	for begun := time.Now(); ; {
		if err := timelimit.Sleep(b.pool.ctx, b.nextTurn()); err != nil {
			return nil, ErrClosed
		}
		c, err := b.logIn()
		b.mu.Lock()
		b.logins.note(err)
		again := b.logins.refused && len(b.usable()) == 0 && len(b.queue) > 0
		b.mu.Unlock()
		if !again || time.Since(begun) > b.pool.config.Timeout {
			return c, err
		}
	}
}

// explain replaces the error of a context whose time has ended while the broker refused all logins.
func (b *Broker) explain(err error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if errors.Is(err, context.DeadlineExceeded) && b.logins.refused && len(b.conns) == 0 {
		return ErrTooManyLogins
	}
	return err
}

// nextTurn returns how long to wait before a login.
func (b *Broker) nextTurn() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	turn := time.Now()
	if b.pool.config.SASL != nil {
		turn = b.logins.reserve()
	}
	b.logins.stuck = turn.Add(stuckTime)
	b.dispatchAt(b.logins.stuck)
	return time.Until(turn)
}

// logIn connects, asks for the broker's versions, and authenticates.
func (b *Broker) logIn() (_ *conn, err error) {
	config := &b.pool.config
	opened, err := config.Dial(b.pool.ctx, "tcp", b.address)
	if err != nil {
		return nil, err
	}
	c := &conn{socket: newSocket(opened, b.pool.formatter), broker: b}
	defer context.AfterFunc(b.pool.ctx, c.socket.close)()
	err = c.askVersions()
	if err == nil && config.SASL != nil {
		err = c.authenticate(config.SASL)
	}
	if err == nil {
		err = c.SetDeadline(time.Time{})
	}
	if err != nil {
		c.socket.close()
		return nil, err
	}
	return c, nil
}

// exchange writes some bytes with a function, and returns the answer. It is for a connection that hasn't started.
func (c *conn) exchange(write func() error) ([]byte, error) {
	if err := c.SetDeadline(time.Now().Add(c.broker.pool.config.Timeout)); err != nil {
		return nil, err
	}
	if err := write(); err != nil {
		return nil, err
	}
	frame, err := c.readFrame()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = context.DeadlineExceeded
	}
	return frame, err
}

// ask is like exchange, for a request that has its version. It returns the body of the answer.
func (c *conn) ask(req kmsg.Request) ([]byte, error) {
	id := c.nextCorrelationID()
	frame, err := c.exchange(func() error { return c.writeRequest(req, id, func() {}) })
	if err != nil {
		return nil, err
	}
	return responseBody(frame, req, id)
}

// VersionsRequest returns a request for a broker's versions and features.
func VersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = "klogfs"
	req.ClientSoftwareVersion = "1"
	return req
}

// askVersions finds out which requests the broker has.
func (c *conn) askVersions() error {
	req := VersionsRequest()
	req.Version = 3 // brokers have had it since Kafka 2.4, so few need a second round trip
	begun := time.Now()
	body, err := c.ask(req)
	took := time.Since(begun)
	if len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		req.Version = 0
		body, err = c.ask(req)
	}
	if err != nil {
		return err
	}
	resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
	if err := resp.ReadFrom(body); err != nil {
		return fmt.Errorf("%w: ApiVersions: %w", errBadAnswer, err)
	}
	c.versions = make(map[int16]kmsg.ApiVersionsResponseApiKey, len(resp.ApiKeys))
	for _, api := range resp.ApiKeys {
		c.versions[api.ApiKey] = api
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	c.broker.noteVersions(resp, took)
	c.noteThrottle(Quick, resp)
	return nil
}

func (b *Broker) noteVersions(versions *kmsg.ApiVersionsResponse, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.versions = versions
	if b.roundTrip == 0 || took < b.roundTrip {
		b.roundTrip = took
	}
}
