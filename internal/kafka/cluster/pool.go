package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pool gives each request a connection of its own. A broker answers the requests of a connection in order, so one
// that waits for records or replicas would hold up all others. Canceling a request closes its connection, too.
type pool struct {
	opts []kgo.Opt

	mu     sync.Mutex
	idle   map[line][]*kgo.Client // each is connected only to one broker
	closed bool
}

// A line is a kind of connection to a broker. A client of franz-go has one for fetches, one for produce requests, and
// others for the rest. So it can serve a request at once only if it has sent one of that kind.
type line struct {
	address string
	kind    kmsg.Key
}

func lineFor(address string, key kmsg.Key) line {
	if key != kmsg.Fetch && key != kmsg.Produce {
		key = kmsg.Metadata
	}
	return line{address, key}
}

// mostIdle is how many unused clients are kept for each line.
const mostIdle = 32

// idleTime is how long they stay connected. It is less than the default of connections.max.idle.ms in a broker.
const idleTime = 2 * time.Minute

// take returns a client that was used before, or nil.
func (p *pool) take(l line) *kgo.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[l]
	if len(idle) == 0 {
		return nil
	}
	p.idle[l] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// put keeps a client for later requests. If its request has failed, it closes all for that broker instead: their
// connections are probably dead.
func (p *pool) put(l line, client *kgo.Client, failed bool) {
	unused := []*kgo.Client{client}
	p.mu.Lock()
	switch idle := p.idle[l]; {
	case failed:
		for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.Produce, kmsg.Metadata} {
			unused = append(unused, p.idle[line{l.address, key}]...)
			delete(p.idle, line{l.address, key})
		}
	case !p.closed && len(idle) < mostIdle:
		p.idle[l], unused = append(idle, client), nil
	}
	p.mu.Unlock()
	for _, client := range unused {
		go client.Close() // it waits for a connection that is being opened
	}
}

func (p *pool) newClient(address string) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(address), kgo.ConnIdleTimeout(idleTime)}, p.opts...)...)
}

func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, idle := range p.idle {
		for _, client := range idle {
			client.Close()
		}
	}
	p.idle, p.closed = nil, true
}

// pooled sends requests to one broker.
type pooled struct {
	pool    *pool
	address string
}

// Request implements kmsg.Requestor. Some load balancers forget an idle connection silently, and reset it when it is
// used. That says nothing about the broker, so the request is repeated on a new connection.
func (b pooled) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	key := kmsg.Key(req.Key())
	// If these were repeated, "it exists" might be their own doing. They are rare, so they get a new connection at once.
	creates := key == kmsg.CreateTopics || key == kmsg.CreatePartitions
	if !creates {
		if client := b.pool.take(lineFor(b.address, key)); client != nil {
			if resp, err := b.send(ctx, client, req); !isHangUp(err) {
				return resp, err
			}
		}
	}
	client, err := b.pool.newClient(b.address)
	if err != nil {
		return nil, err
	}
	return b.send(ctx, client, req)
}

// send sends a request with a client, and puts that into the pool.
func (b pooled) send(ctx context.Context, client *kgo.Client, req kmsg.Request) (kmsg.Response, error) {
	resp, err := client.SeedBrokers()[0].Request(ctx, req)
	b.pool.put(lineFor(b.address, kmsg.Key(req.Key())), client, err != nil && ctx.Err() == nil)
	return resp, err
}

// ask sends a request to a broker. It doesn't wait for one that is down.
func ask[Response kmsg.Response](ctx context.Context, c *Client, b Broker, req kmsg.Request) (resp Response, err error) {
	answer, err := checked{c, pooled{&c.pool, b.Address}}.Request(ctx, req)
	if err != nil {
		return resp, c.explain(b.String(), err)
	}
	return answer.(Response), nil
}
