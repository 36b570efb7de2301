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
	idle   map[string][]*kgo.Client // by address; each is connected only to that broker
	closed bool
}

// mostIdle is how many unused clients are kept for each broker.
const mostIdle = 32

// idleTime is how long they stay connected. It is less than the default of connections.max.idle.ms in a broker.
const idleTime = 2 * time.Minute

// take returns a client that was used before, or nil.
func (p *pool) take(address string) *kgo.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[address]
	if len(idle) == 0 {
		return nil
	}
	p.idle[address] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// put keeps a client for later requests. If its request has failed, it closes all for that broker instead: their
// connections are probably dead.
func (p *pool) put(address string, client *kgo.Client, failed bool) {
	unused := []*kgo.Client{client}
	p.mu.Lock()
	switch idle := p.idle[address]; {
	case failed:
		unused = append(unused, idle...)
		delete(p.idle, address)
	case !p.closed && len(idle) < mostIdle:
		p.idle[address], unused = append(idle, client), nil
	}
	p.mu.Unlock()
	for _, client := range unused {
		go client.Close() // it waits for a connection that is being opened
	}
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
		if client := b.pool.take(b.address); client != nil {
			// A producer repeats its requests itself, because it must know that a batch may have been stored.
			if resp, err := b.send(ctx, client, req); !isHangUp(err) || key == kmsg.Produce {
				return resp, err
			}
		}
	}
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.address), kgo.ConnIdleTimeout(idleTime)}, b.pool.opts...)...)
	if err != nil {
		return nil, err
	}
	return b.send(ctx, client, req)
}

// send sends a request with a client, and puts that into the pool.
func (b pooled) send(ctx context.Context, client *kgo.Client, req kmsg.Request) (kmsg.Response, error) {
	resp, err := client.SeedBrokers()[0].Request(ctx, req)
	b.pool.put(b.address, client, err != nil && ctx.Err() == nil)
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
