package replay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
)

// again is an error after which another attempt may succeed.
type again struct{ error }

func isTemporary(err error) bool {
	return errors.As(err, new(again)) || cluster.IsTemporary(err) || cluster.IsUnanswered(err)
}

// retry calls a function until it succeeds or fails for good. It gives up after Timeout without progress.
func (r *replay) retry(ctx context.Context, attempt func() error) error {
	const lastPause, silence = time.Second, 3 * time.Second
	firstPause := min(10*time.Millisecond+time.Duration(len(r.parts))*100*time.Microsecond, lastPause) // the work of an attempt grows with them
	steps, since, pause, warned := int64(-1), time.Time{}, firstPause, false
	for {
		err := attempt()
		switch n := r.steps.Load(); {
		case err == nil:
			r.steps.Add(1)
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case !isTemporary(err):
			return err
		case n != steps:
			steps, since, pause, warned = n, time.Now(), firstPause, false
		case time.Since(since) > r.Timeout:
			return fmt.Errorf("no progress for %v: %w", r.Timeout, err)
		case time.Since(since) > silence && !warned:
			r.Warn("waiting for the cluster: " + err.Error())
			warned = true
		}
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return err
		}
		pause = min(pause*3/2, lastPause)
	}
}

// view is an answer of the cluster, and the broker to ask if any will do.
type view struct {
	cluster.Metadata
	broker cluster.Broker
}

// withMetadata is like retry, and passes each attempt the metadata and any broker. Both are kept until an attempt fails.
func (r *replay) withMetadata(ctx context.Context, attempt func(cluster.Metadata, cluster.Broker) error) error {
	return r.retry(ctx, func() (err error) {
		if r.view == nil {
			if r.view, err = r.look(ctx); err != nil {
				return err
			}
		}
		if err = attempt(r.view.Metadata, r.view.broker); err != nil {
			r.view = nil
		}
		return err
	})
}

func (r *replay) look(ctx context.Context) (*view, error) {
	m, err := r.Cluster.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range m.Brokers { // a random one, in case one is down
		return &view{m, b}, nil
	}
	return nil, again{errors.New("the cluster has no brokers")}
}
