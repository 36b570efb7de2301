package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
)

// setBrokers replaces the known brokers.
func (s *Store) setBrokers(brokers map[int32]cluster.Broker) {
	s.catalog.peers.Set(brokers)
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	if len(brokers) > 0 {
		s.catalog.brokers = brokers
	}
}

// askAny calls request with one broker after the other, until one answers.
func (s *Store) askAny(ctx context.Context, request func(context.Context, cluster.Broker) error) error {
	isAnswer := func(err error) bool { return !cluster.IsUnanswered(err) && !errors.Is(err, cluster.ErrOtherCluster) }
	return s.catalog.peers.Ask(ctx, isAnswer, func(b cluster.Broker) error { return request(ctx, b) })
}

// askAll calls request with all brokers at once. Those that don't answer soon are probably down.
func (s *Store) askAll(ctx context.Context, request func(context.Context, cluster.Broker)) {
	ctx, cancel := timelimit.WithTimeout(ctx, timelimit.Of(2*time.Second))
	defer cancel()
	s.catalog.mu.Lock()
	brokers := s.catalog.brokers
	s.catalog.mu.Unlock()
	var wg sync.WaitGroup
	for _, b := range brokers {
		wg.Go(func() { request(ctx, b) })
	}
	wg.Wait()
}

// settle waits a short time until all brokers know of a change. Otherwise the next request might not see it. lags
// reports whether a broker answers, but doesn't know yet.
func (s *Store) settle(ctx context.Context, lags func(context.Context, cluster.Broker) bool) {
	s.askAll(ctx, func(ctx context.Context, b cluster.Broker) {
		for pauses := newBackoff(); ctx.Err() == nil && lags(ctx, b); {
			_ = pauses.Wait(ctx) // the loop ends with the context
		}
	})
}

// checkAdvertised returns an error if no broker answers at the address that the cluster gives for it. That is the usual
// mistake with a broker in a container: topics could be listed, but not read.
func (s *Store) checkAdvertised(ctx context.Context) (err error) {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	s.catalog.mu.Lock()
	brokers := s.catalog.brokers
	s.catalog.mu.Unlock()
	answered := s.catalog.peers.List()[0]
	for _, b := range brokers {
		if b.Address == answered.Address {
			return nil
		}
	}
	results := make(chan error, len(brokers))
	for _, b := range brokers {
		go func() {
			_, err := s.client.MetadataOf(ctx, b, []string{})
			results <- err
		}()
	}
	for range brokers {
		err = <-results
		if err == nil || errors.Is(err, cluster.ErrRebootstrap) { // either way, the address works
			return nil
		}
	}
	if err != nil {
		err = fmt.Errorf("%w: clients must reach the brokers at the addresses in their advertised.listeners: behind a tunnel, use --proxy or --connect-to", err)
	}
	return err
}

// reportUnreachable notes why no broker has answered, or that one has.
func (s *Store) reportUnreachable(cause error) {
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	if cause == nil || s.catalog.unreachable == nil { // the cause changes with the broker that was asked last
		s.conditions.Report(s.opts.Log, slog.LevelWarn, "the cluster doesn't answer", cause)
	}
	s.catalog.unreachable = cause
}

func (c *catalog) isUnreachable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unreachable != nil
}
