package wire

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/quota"
)

// Quota is one of Kafka's quotas for clients.
type Quota int

// The quotas, in the order of quota.Names.
// A broker doesn't say which one it enforces, so each is named after the kind of the throttled request, although
// RequestQuota also applies to the other kinds.
const (
	RequestQuota Quota = iota
	MutationQuota
	FetchQuota
	ProduceQuota
	quotas
)

var quotaOf = [kinds]Quota{Quick: RequestQuota, Admin: MutationQuota, Fetch: FetchQuota, Poll: FetchQuota, Produce: ProduceQuota}

// quotaFor returns the quota that has throttled an answer. The controller's counts only new and deleted partitions.
func quotaFor(kind Kind, resp kmsg.Response) Quota {
	mutations := []kmsg.Key{kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.DeleteTopics}
	if kind == Admin && !slices.Contains(mutations, kmsg.Key(resp.Key())) {
		return RequestQuota
	}
	return quotaOf[kind]
}

// String returns Kafka's name of the quota.
func (q Quota) String() string { return quota.Names[q] }

// Throttle says how a broker has enforced a quota.
type Throttle struct {
	Quota   Quota
	Address string
	// Until is the end of the last wait, and Waited the length of all waits up to then.
	Until  time.Time
	Waited time.Duration
}

// QuotaWindow is a little more than the time over which a broker measures a rate by default.
const QuotaWindow = 12 * time.Second

// IsRecent reports whether the quota still limits the client: it waits, or will probably wait again.
func (t Throttle) IsRecent() bool { return time.Since(t.Until) < QuotaWindow }

// Throttles returns the quotas that brokers have enforced so far, sorted.
func (p *Pool) Throttles() []Throttle {
	var all []Throttle
	for _, b := range p.all() {
		b.mu.Lock()
		all = append(all, b.throttles[:]...)
		b.mu.Unlock()
	}
	all = slices.DeleteFunc(all, func(t Throttle) bool { return t.Until.IsZero() })
	slices.SortFunc(all, func(a, b Throttle) int {
		return cmp.Or(cmp.Compare(a.Quota, b.Quota), cmp.Compare(a.Address, b.Address))
	})
	return all
}

// Await waits until done is closed, or returns the error of the context. While a quota holds back requests of the kind, it
// stops the context's clock.
func (b *Broker) Await(ctx context.Context, kind Kind, done <-chan struct{}) error {
	for {
		select {
		case <-done:
			return nil
		default:
		}
		b.mu.Lock()
		until := b.heldUntil(kind)
		changed := b.throttled
		b.mu.Unlock()
		timelimit.StopUntil(ctx, until)
		select {
		case <-done:
		case <-changed:
		case <-ctx.Done():
			return b.explain(ctx.Err())
		}
	}
}

// IsLimited reports whether a quota has recently held back requests of a kind.
func (b *Broker) IsLimited(kind Kind) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isLimited(kind)
}

func (b *Broker) isLimited(kind Kind) bool { return b.throttles[quotaOf[kind]].IsRecent() }

// heldUntil returns when requests of a kind may be sent again. The caller must hold mu.
func (b *Broker) heldUntil(kind Kind) time.Time {
	own := b.throttles[quotaOf[kind]].Until
	if all := b.throttles[RequestQuota].Until; all.After(own) {
		return all
	}
	return own
}

// noteThrottle holds back all requests of a kind for the time that an answer names (KIP-219). The broker only mutes this
// connection, but requests on others would make its next wait longer.
func (c *conn) noteThrottle(kind Kind, resp kmsg.Response) {
	throttled, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return
	}
	millis, waitsAfter := throttled.Throttle()
	if millis <= 0 {
		return
	}
	wait := time.Duration(millis) * time.Millisecond
	until := time.Now()
	if waitsAfter { // a broker before Kafka 2.0 has delayed the answer instead
		until = until.Add(wait)
	}
	b := c.broker
	b.mu.Lock()
	c.muted = until
	t := b.hold(quotaFor(kind, resp), until, wait)
	b.mu.Unlock()
	if notify := b.pool.config.Throttled; notify != nil {
		notify(t)
	}
}

// hold notes a wait that ends at a time. The caller must hold mu.
func (b *Broker) hold(q Quota, until time.Time, wait time.Duration) Throttle {
	t := &b.throttles[q]
	if added := min(wait, until.Sub(t.Until)); added > 0 {
		*t = Throttle{Quota: q, Address: b.address, Until: until, Waited: t.Waited + added}
		close(b.throttled)
		b.throttled = make(chan struct{})
		b.dispatchAt(until)
	}
	return *t
}
