package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
)

// retry calls a function until it succeeds or fails for good. watch ends the context if that takes too long.
func (r *replay) retry(ctx context.Context, attempt func() error) error {
	// The work of an attempt grows with the partitions.
	pauses := cluster.Backoff{First: 10*time.Millisecond + time.Duration(len(r.parts))*100*time.Microsecond, Most: time.Second}
	if err := ctx.Err(); err != nil {
		return err
	}
	gaveUp, err := pauses.Retry(ctx, func() error {
		steps := r.steps.Load()
		err := attempt()
		if err != nil && ctx.Err() == nil && cluster.IsTemporary(err) {
			r.failure.Store(&err)
		}
		if r.steps.Load() != steps {
			pauses.Reset()
		}
		return err
	})
	if gaveUp {
		return ctx.Err()
	}
	if err == nil {
		r.progress()
		r.failure.Store(nil)
	}
	return err
}

// withMetadata is like retry, and passes each attempt the metadata and any broker.
func (r *replay) withMetadata(ctx context.Context, attempt func(cluster.Metadata, cluster.Broker) error) error {
	return r.retry(ctx, func() error {
		return r.leaders.Try(ctx, func(v *cluster.View) error { return attempt(v.Metadata, v.Any) })
	})
}

// watch calls a function, and ends its context after Timeout without progress. Before that, it says why it waits. Waiting
// for a quota or a bucket doesn't count.
func (r *replay) watch(ctx context.Context, f func(context.Context) error) error {
	const silence, interval = 5 * time.Second, 100 * time.Millisecond
	var clock timelimit.Clock
	ctx, cancel := context.WithCancel(timelimit.WithClock(ctx, &clock))
	var stalled error
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		// It counts intervals, because the time in which this process is suspended says nothing about the cluster.
		for steps, idle := int64(0), time.Duration(0); stalled == nil && timelimit.Sleep(ctx, interval) == nil; idle += interval {
			cause := *cmp.Or(r.failure.Load(), &errSilent)
			switch n := r.steps.Load(); {
			case n != steps:
				steps, idle = n, 0
			case clock.IsStopped(), r.IsDownloading != nil && r.IsDownloading():
				idle -= interval
			case idle >= r.Timeout:
				stalled = fmt.Errorf("no progress for %v: %w", r.Timeout, cause)
			case idle == silence:
				r.Warn("waiting for the cluster: " + cause.Error())
			}
		}
	})
	err := f(ctx)
	cancel()
	if watching.Wait(); err != nil {
		return cmp.Or(stalled, err)
	}
	return nil
}

var errSilent = errors.New("a broker doesn't answer")

// progress notes that the restore isn't stuck.
func (r *replay) progress() { r.steps.Add(1) }

// look is like withMetadata, for what the restore can do without. It gives up before watch does.
func (r *replay) look(ctx context.Context, attempt func(context.Context, *cluster.View) error) (err error) {
	const attempts = 3
	r.progress()
	defer r.progress()
	ctx, cancel := timelimit.WithTimeout(ctx, min(r.Timeout/2, timelimit.Of(15*time.Second)))
	defer cancel()
	pauses := cluster.Backoff{First: 50 * time.Millisecond, Most: time.Second}
	for range attempts {
		err = r.leaders.Try(ctx, func(v *cluster.View) error { return attempt(ctx, v) })
		if !cluster.IsTemporary(err) || pauses.Wait(ctx) != nil {
			break
		}
	}
	return err
}
