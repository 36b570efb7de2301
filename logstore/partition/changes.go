package partition

import (
	"context"
	"time"

	"klogfs/logstore/layout"
)

// pollInterval returns how long a follower of a broker's log waits until it looks for new records. Each look
// costs up to a millisecond of CPU time, most of it to wake up, so the time is longer if the last record is old.
func (p *Log) pollInterval() time.Duration {
	least, most := 20*time.Millisecond, 100*time.Millisecond
	if p.Env.Mirror {
		most = least // records need some time to get there
	}
	return min(max(time.Since(p.ModTime())/50, least), most)
}

// Changed returns a channel that is closed at the next change of the log.
func (p *Log) Changed() <-chan struct{} {
	for {
		if c := p.nextChange.Load(); c != nil {
			return *c
		}
		c := make(chan struct{})
		if p.nextChange.CompareAndSwap(nil, &c) {
			return c
		}
	}
}

// notifyChange wakes all that wait for a change of the log. If nobody waits, it costs nothing.
func (p *Log) notifyChange() {
	if c := p.nextChange.Load(); c != nil && p.nextChange.CompareAndSwap(c, nil) {
		close(*c)
	}
}

// Wait waits until the channel changed, which comes from Changed, is closed. For a broker's log, it
// also returns after a short time, because the caller must call Refresh to find changes.
func (p *Log) Wait(ctx context.Context, changed <-chan struct{}) error {
	var look <-chan time.Time
	if !p.Env.Own {
		timer := time.NewTimer(p.pollInterval())
		defer timer.Stop()
		look = timer.C
	}
	select {
	case <-changed:
		return nil
	case <-look:
		return nil
	case <-p.Shared.Done:
		return layout.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Awaited reports whether anyone waits for a change of the log.
func (p *Log) Awaited() bool { return p.nextChange.Load() != nil }
