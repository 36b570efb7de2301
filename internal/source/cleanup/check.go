package cleanup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

// ErrDeletes is returned if a partition has records beyond a limit, or may have some.
var ErrDeletes = errors.New("would delete records")

// A Log returns the present status of a partition.
type Log func(context.Context) (partition.Status, error)

// Check returns an error unless all records of some logs are within the limits.
func Check(ctx context.Context, limits []Limit, logs []Log) error {
	if len(limits) == 0 {
		return nil
	}
	const atOnce = 16
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for _, log := range logs {
		g.Go(func() error { return checkLog(ctx, limits, log) })
	}
	return g.Wait()
}

func checkLog(ctx context.Context, limits []Limit, log Log) error {
	status, err := log(ctx)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil { // then the status calls the partition offline
		return err
	}
	for _, limit := range limits {
		if reason := limit.endangers(&status, time.Now().UnixMilli()); reason != "" {
			return fmt.Errorf("%s %w: %s-%d %s", limit.name, ErrDeletes, status.Topic, status.Partition, reason)
		}
	}
	return nil
}

// endangers returns why a partition may lose records, or "". A log loses its first record first. Whether that happens
// now or with the next roll depends on its segments, which a cluster doesn't show.
func (l Limit) endangers(p *partition.Status, now int64) string {
	hasAge := l.maxAge != unlimited
	hasSize := l.maxBytes != unlimited
	switch {
	case p.Offline != "":
		return "may have some, and is offline (" + p.Offline + ")"
	case p.Recovery != nil:
		return "may have some, and is being recovered"
	case p.LogStartOffset == p.LogEndOffset:
		return ""
	case hasAge && p.FirstTimestamp < 0:
		return "has some of unknown age"
	case hasAge && (l.maxAge == 0 || config.SubMs(now, p.FirstTimestamp) > l.maxAge):
		return "begins at " + time.UnixMilli(p.FirstTimestamp).Format(time.RFC3339)
	case hasSize && p.Bytes == 0:
		return "has an unknown size"
	case hasSize && p.Bytes > l.maxBytes:
		return fmt.Sprintf("has %d bytes", p.Bytes)
	}
	return ""
}
