// Package byterate limits the bytes that are transferred per second.
package byterate

import (
	"context"

	"golang.org/x/time/rate"
)

// Limit is a number of bytes per second. It is safe for concurrent use.
type Limit struct{ limiter *rate.Limiter }

// New returns a limit, or none for 0.
func New(perSecond int64) Limit {
	const largestBurst = 1 << 30
	if perSecond == 0 {
		return Limit{rate.NewLimiter(rate.Inf, largestBurst)}
	}
	return Limit{rate.NewLimiter(rate.Limit(perSecond), int(min(perSecond/10+1, largestBurst)))}
}

// Burst returns how many bytes should be transferred at once, so that the flow is even.
func (l Limit) Burst() int { return l.limiter.Burst() }

// Wait waits as long as it may take to transfer some bytes, or until the context ends. It calls waiting after each burst,
// unless there is no limit.
func (l Limit) Wait(ctx context.Context, bytes int, waiting func()) {
	for ; l.limiter.Limit() != rate.Inf && bytes > 0 && l.limiter.WaitN(ctx, min(bytes, l.Burst())) == nil; bytes -= l.Burst() {
		waiting()
	}
}
