package cluster

import (
	"fmt"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/kafka/wire"
)

// noticeableWait is how much the waits of a period must add up to before their quota is said to apply.
const noticeableWait = 250 * time.Millisecond

// throttling turns the answers that name a quota into two events: the quota has begun to apply, and it has ended.
type throttling struct {
	// mu is held while notify runs, which keeps the events in order.
	mu      sync.Mutex
	notify  func(quota.Status)
	periods map[periodKey]*period
}

type periodKey struct {
	quota   wire.Quota
	address string
}

// A period is a series of waits for one quota of one broker, with less than wire.QuotaWindow between them.
type period struct {
	last wire.Throttle
	// before is the time waited in earlier periods.
	before  time.Duration
	applies bool
}

// Quotas returns the quotas that brokers have enforced so far, sorted.
func (c *Client) Quotas() quota.List {
	throttles := c.pool.Throttles()
	c.throttling.mu.Lock()
	defer c.throttling.mu.Unlock()
	var all quota.List
	for _, t := range throttles {
		p := c.throttling.periods[periodKey{t.Quota, t.Address}]
		all = append(all, c.quotaStatus(t, p != nil && p.applies))
	}
	return all
}

// OnQuota sets a function that is called when a quota begins to apply at a broker, and when it has ended. It is called at once
// for the quotas that already apply. It must return quickly, and must not call the client. nil ends the calls, as Close does.
func (c *Client) OnQuota(notify func(quota.Status)) {
	c.throttling.mu.Lock()
	defer c.throttling.mu.Unlock()
	c.throttling.notify = notify
	for _, p := range c.throttling.periods {
		if p.applies {
			c.announce(p)
		}
	}
}

// noteThrottle is called for each answer that names a quota.
func (c *Client) noteThrottle(t wire.Throttle) {
	c.throttling.mu.Lock()
	defer c.throttling.mu.Unlock()
	p := c.throttling.periodOf(t)
	if t.Waited <= p.last.Waited { // another connection has reported this wait, or a later one
		return
	}
	if !p.applies && !p.last.IsRecent() {
		p.before = p.last.Waited
	}
	p.last = t
	if !p.applies && t.Waited-p.before >= noticeableWait {
		p.applies = true
		c.announce(p)
		c.awaitEnd(p)
	}
}

func (th *throttling) periodOf(t wire.Throttle) *period {
	if th.periods == nil {
		th.periods = map[periodKey]*period{}
	}
	key := periodKey{t.Quota, t.Address}
	if th.periods[key] == nil {
		th.periods[key] = &period{}
	}
	return th.periods[key]
}

// awaitEnd announces the end of a period once its last wait is no longer recent. The caller must hold mu.
func (c *Client) awaitEnd(p *period) {
	time.AfterFunc(time.Until(p.last.Until)+wire.QuotaWindow, func() {
		c.throttling.mu.Lock()
		defer c.throttling.mu.Unlock()
		if p.last.IsRecent() {
			c.awaitEnd(p)
			return
		}
		p.applies = false
		c.announce(p)
	})
}

// announce passes the state of a period to the function of OnQuota. The caller must hold mu.
func (c *Client) announce(p *period) {
	if c.throttling.notify != nil {
		c.throttling.notify(c.quotaStatus(p.last, p.applies))
	}
}

func (c *Client) quotaStatus(t wire.Throttle, applies bool) quota.Status {
	waited := t.Waited - max(time.Until(t.Until), 0) // the last wait may still last
	return quota.Status{
		Name: t.Quota.String(), Broker: usertext.Escape(t.Address), Applies: applies,
		WaitedSeconds: float64(max(waited, 0).Milliseconds()) / 1000, Advice: c.quotaAdvice(t.Quota),
	}
}

// quotaAdvice says what to raise. A broker doesn't say which quota it enforces, and request_percentage limits all requests.
func (c *Client) quotaAdvice(q wire.Quota) string {
	names := q.String()
	if q == wire.FetchQuota || q == wire.ProduceQuota {
		names += " (or " + wire.RequestQuota.String() + ")"
	}
	return fmt.Sprintf("raise %s for the user, or for client.id %s", names, usertext.Escape(c.config.ID()))
}

// throttled returns the error for a request that a quota has kept from being carried out.
func (c *Client) throttled(b Broker, q wire.Quota) error {
	return fmt.Errorf("%s: %w: %s", b, ErrThrottled, c.quotaAdvice(q))
}
