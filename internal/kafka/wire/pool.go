package wire

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Config says how to reach brokers.
type Config struct {
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	ClientID string
	// SASL is nil if the brokers need no login.
	SASL sasl.Mechanism
	// Timeout is how long a broker may be silent while an answer is due.
	Timeout time.Duration
	// Throttled is called for each answer that names a quota, unless it is nil. It must return quickly.
	Throttled func(Throttle)
}

// Pool has the connections of a client. It and its brokers are safe for concurrent use.
type Pool struct {
	config    Config
	formatter *kmsg.RequestFormatter
	// ctx ends when the pool is closed.
	ctx   context.Context
	close context.CancelFunc

	mu      sync.Mutex
	brokers map[string]*Broker
}

// NewPool returns a pool without connections.
func NewPool(config Config) *Pool {
	p := &Pool{config: config, formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(config.ClientID)), brokers: map[string]*Broker{}}
	p.ctx, p.close = context.WithCancel(context.Background())
	return p
}

// Broker returns the broker with an address. Its first request connects to it.
func (p *Pool) Broker(address string) *Broker {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.brokers[address]
	if b == nil {
		b = &Broker{pool: p, address: address, throttled: make(chan struct{})}
		p.brokers[address] = b
	}
	return b
}

func (p *Pool) all() []*Broker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.brokers))
}

// Reconnect makes later requests use new connections. The requests in flight still get their answers.
func (p *Pool) Reconnect() {
	for _, b := range p.all() {
		b.mu.Lock()
		for _, c := range b.conns {
			c.retired = true
		}
		b.dispatch()
		b.mu.Unlock()
	}
}

// Close closes all connections. Requests in flight, and later ones, fail with ErrClosed.
func (p *Pool) Close() {
	p.close()
	for _, b := range p.all() {
		b.mu.Lock()
		for _, c := range slices.Clone(b.conns) {
			c.close(ErrClosed)
		}
		b.dispatch()
		b.mu.Unlock()
	}
}

// Broker has the connections to one address.
type Broker struct {
	pool    *Pool
	address string

	// mu guards the fields below, and those of the connections and calls.
	mu sync.Mutex
	// queue has the calls without a connection, oldest first.
	queue  []*Call
	conns  []*conn
	logins logins
	// expected is the number of connections that Connect wants, until their logins have begun.
	expected int
	// versions is from the last connection that was opened. roundTrip is the shortest time that asking for it has taken.
	versions  *kmsg.ApiVersionsResponse
	roundTrip time.Duration
	// fetchTime is how long the answer to the last fetch has taken.
	fetchTime time.Duration

	throttles [quotas]Throttle
	// throttled is closed and replaced when throttles changes.
	throttled chan struct{}
}

// Connect begins to open connections until the broker has some number of them.
func (b *Broker) Connect(connections int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = connections
	b.openExpected()
}

// Versions returns the requests that the broker had when it was last connected to, or nil.
func (b *Broker) Versions() *kmsg.ApiVersionsResponse {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.versions
}

// RoundTrip returns the delay of the network, or 0 before the first connection.
func (b *Broker) RoundTrip() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.roundTrip
}
