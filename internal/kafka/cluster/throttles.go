package cluster

import (
	"fmt"
	"sync/atomic"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/wire"
)

// Throttle says how a broker has enforced a quota on a client.
type Throttle struct {
	wire.Throttle
	ClientID string
}

// String names the quota, and says what to do. It stays the same while the quota is enforced.
func (t Throttle) String() string {
	names := t.Quota.String()
	if t.Quota == wire.FetchQuota || t.Quota == wire.ProduceQuota {
		names += " (or " + wire.RequestQuota.String() + ")"
	}
	return fmt.Sprintf("raise %s for the user, or for client.id %s", names, usertext.Escape(t.ClientID))
}

// throttling has the function of OnThrottle.
type throttling struct {
	notify atomic.Pointer[func(Throttle)]
}

// Throttles returns the quotas that brokers have enforced so far, sorted.
func (c *Client) Throttles() []Throttle {
	var all []Throttle
	for _, t := range c.pool.Throttles() {
		all = append(all, Throttle{t, c.config.ID()})
	}
	return all
}

// OnThrottle sets a function that is called for each answer that names a quota. Several goroutines may call it at once, and it
// must return quickly.
func (c *Client) OnThrottle(notify func(Throttle)) { c.throttling.notify.Store(&notify) }

func (c *Client) noteThrottle(t wire.Throttle) {
	if notify := c.throttling.notify.Load(); notify != nil {
		(*notify)(Throttle{t, c.config.ID()})
	}
}

// throttled returns the error for a request that a quota has kept from being carried out.
func (c *Client) throttled(b Broker, quota wire.Quota) error {
	return fmt.Errorf("%s: %w: %s", b, ErrThrottled, Throttle{wire.Throttle{Quota: quota}, c.config.ID()})
}
