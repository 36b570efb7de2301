package interop

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// Each quota makes a client wait longer than --timeout. That leaves a loaded machine time for what isn't throttled.
const (
	hostedQuotaTimeout = 8 * time.Second
	// hostedByteRate allows one of threeLargeBatches in the 18 seconds of two windows, and the next one 13 seconds later.
	hostedByteRate = 32_000
	// hostedMutationRate allows a partition every 10 seconds.
	hostedMutationRate = 1.0 / 10
)

var hostedQuotaWindows = map[string]string{
	"quota.window.num":                     "3",
	"quota.window.size.seconds":            "9", // also the longest wait for request_percentage
	"controller.quota.window.num":          "1",
	"controller.quota.window.size.seconds": "1",
}

// alterQuota changes a quota of the cell's client ID. The broker applies it before a topic that is created later.
func (c *hostedCell) alterQuota(ctx context.Context, change kadm.AlterClientQuotaOp) error {
	entry := kadm.AlterClientQuotaEntry{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &c.name}},
		Ops:    []kadm.AlterClientQuotaOp{change},
	}
	results, err := c.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{entry})
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

func (c *hostedCell) setQuota(quota string, value float64) {
	retry(c.t, func(ctx context.Context) error {
		return c.alterQuota(ctx, kadm.AlterClientQuotaOp{Key: quota, Value: value})
	})
}

// underQuota is a quota that slows down one kind of request. A command that doesn't need those just works.
func underQuota(quota string, value float64, slowed kmsg.Key) func(*hostedCell) func() {
	return func(c *hostedCell) func() {
		c.setQuota(quota, value)
		if !slices.Contains(c.needs, slowed) {
			return func() {}
		}
		return c.expectThrottling(quota)
	}
}

// underRequestQuota is a quota that no request meets. A throttled fetch is empty, so it ends once the command's work has
// been throttled, after all the requests that lead up to that. It ends sooner if those are too many to wait for.
func underRequestQuota(c *hostedCell) func() {
	const quota = "request_percentage"
	c.setQuota(quota, 0.0001)
	end := time.Now().Add(100 * time.Second)
	c.t.Cleanup(c.watch(func() bool {
		throttled := c.traffic().Throttled
		if throttled[c.needs[0]] == 0 && (len(throttled) == 0 || time.Now().Before(end)) {
			return false
		}
		return c.alterQuota(c.t.Context(), kadm.AlterClientQuotaOp{Key: quota, Remove: true}) == nil
	}))
	return c.expectThrottling(quota)
}

// expectThrottling states the rules for all quotas. Their waits count neither toward --timeout nor toward a built-in time limit.
// The messages name the quota, and so does a mount's status.json while it waits.
func (c *hostedCell) expectThrottling(quota string) (check func()) {
	c.timeout = hostedQuotaTimeout.String()
	c.env = append(c.env, fixture.RealLimits)
	inStatus := false
	stop := c.watch(func() bool {
		if len(c.traffic().Throttled) > 0 {
			c.rest()
			inStatus = strings.Contains(c.status(), quota)
		}
		return inStatus
	})
	c.beforeUnmount = stop
	c.t.Cleanup(stop)
	return func() {
		stop()
		var waits time.Duration
		for _, wait := range c.traffic().Throttled {
			waits += wait
		}
		if waits <= hostedQuotaTimeout {
			c.t.Errorf("the broker has throttled for %v, which doesn't exceed --timeout", waits)
		}
		checkContains(c.t, "the output of klogfs", c.said(), quota)
		inStatus = inStatus || strings.Contains(c.status(), quota) // the last answer may have been the first with a wait
		if c.mounted.Load() != nil && !inStatus {
			c.t.Errorf("status.json has never named %s", quota)
		}
	}
}
