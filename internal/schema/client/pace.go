package client

import (
	"context"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
)

const (
	// requestTimeout limits one attempt of a request, including its connection.
	requestTimeout = 3 * time.Second
	// The pause after a temporary failure doubles from firstPause up to longestPause, unless the server asks for more.
	firstPause   = 100 * time.Millisecond
	longestPause = 2 * time.Second
	// A request fails after maxAttempts, or if the next attempt would begin more than maxWait after the first one.
	maxAttempts = 8
	maxWait     = 45 * time.Second
	// retryDelay is how long a server isn't asked after it was unavailable.
	retryDelay = 5 * time.Second
)

// A pacer repeats the requests to one server after temporary failures. All requests share its pauses. While the server
// fails, one of them is repeated, and the others wait for the result.
type pacer struct {
	timeout, delay, firstPause time.Duration
	// turn is a lock that can be given up. The request that is being repeated holds it.
	turn chan struct{}

	mu sync.Mutex
	// temporary is nil unless the server is failing. Then it gets no request before pauseEnd.
	temporary *failure
	pauseEnd  time.Time
	// final has ended a request. Until retryAt, it is the answer to all others if it is an outage. Otherwise they aren't repeated.
	final   *failure
	retryAt time.Time
}

func newPacer() *pacer {
	return &pacer{timeout: timelimit.Of(requestTimeout), delay: retryDelay, firstPause: firstPause, turn: make(chan struct{}, 1)}
}

// An attempt sends a request once. It returns nil if the server has answered.
type attempt func(context.Context) *failure

// once sends a request, unless the server is failing. It doesn't wait for a pause.
func (p *pacer) once(ctx context.Context, send attempt) *failure {
	known := p.knownFailure()
	if known != nil {
		return known
	}
	return p.try(ctx, send, p.firstPause)
}

// repeat sends a request until the server answers or fails for good. If the context ends, it returns the last failure.
func (p *pacer) repeat(ctx context.Context, send attempt) *failure {
	f := p.once(ctx, send)
	if f == nil || !f.temporary {
		return f
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
		return p.repeatInTurn(ctx, send, f)
	case <-ctx.Done():
		return f
	}
}

func (p *pacer) repeatInTurn(ctx context.Context, send attempt, f *failure) *failure {
	final := p.finalFailure()
	if final != nil && final.outage {
		return final
	}
	deadline := time.Now().Add(maxWait)
	for n := 1; n < maxAttempts; n++ {
		err := p.awaitPause(ctx, deadline)
		if err != nil {
			break
		}
		f = p.try(ctx, send, min(p.firstPause<<n, longestPause))
		if f == nil || !f.temporary || final != nil {
			return f
		}
	}
	if ctx.Err() == nil {
		p.giveUp(f)
	}
	return f
}

// awaitPause waits until no pause is left. An answer that was on its way may have made it longer.
func (p *pacer) awaitPause(ctx context.Context, deadline time.Time) error {
	for {
		p.mu.Lock()
		end := p.pauseEnd
		p.mu.Unlock()
		if end.After(deadline) {
			return context.DeadlineExceeded
		}
		if !time.Now().Before(end) {
			return nil
		}
		err := timelimit.Sleep(ctx, time.Until(end))
		if err != nil {
			return err
		}
	}
}

// try sends a request, and notes the result. After a temporary failure, the server gets at least the given pause.
func (p *pacer) try(ctx context.Context, send attempt, pause time.Duration) *failure {
	limited, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	f := send(limited)
	switch {
	case ctx.Err() != nil: // that says nothing about the server
	case f != nil && f.temporary:
		p.pause(f, max(pause, f.retryAfter))
	case f != nil && f.outage:
		p.giveUp(f)
	default:
		p.resume()
	}
	return f
}

func (p *pacer) pause(f *failure, length time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.temporary = f
	end := time.Now().Add(length)
	if end.After(p.pauseEnd) {
		p.pauseEnd = end
	}
}

// resume notes an answer. That doesn't end a pause which another request has begun meanwhile.
func (p *pacer) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.pauseEnd) {
		p.temporary = nil
		p.final = nil
	}
}

func (p *pacer) giveUp(f *failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.final = f
	p.retryAt = time.Now().Add(p.delay)
}

// finalFailure returns the failure that has ended a request a moment ago, or nil.
func (p *pacer) finalFailure() *failure {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().Before(p.retryAt) {
		return p.final
	}
	return nil
}

// knownFailure returns the failure that a request would probably get now, or nil.
func (p *pacer) knownFailure() *failure {
	final := p.finalFailure()
	if final != nil && final.outage {
		return final
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.turn) > 0 || time.Now().Before(p.pauseEnd) {
		return p.temporary
	}
	return nil
}
