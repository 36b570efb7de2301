package load

import (
	"context"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/placement"
	"klogfs/internal/source/recent"
)

var placementAdvice = placement.Advice{
	Partitioner: "add --partitioner",
	Partition:   "choose the partition with -p or --keep-partition",
	Keep:        "add --keep-partition",
}

// newRouter returns the router for a load whose user hasn't chosen one partition for all records.
func newRouter(ctx context.Context, s source.Source, newest *recent.Reader, opts *Options) *placement.Router {
	return placement.New(placement.Options{
		Topic:         opts.Topic,
		Partitioner:   s.Info().Partitioner,
		KeepPartition: opts.KeepPartition,
		Advice:        placementAdvice,
		Warn:          func(message, detail string) { opts.Warn(message + ": " + detail) },
		Recent:        func(since time.Time) ([]recent.Record, error) { return newest.Records(ctx, opts.Topic, since) },
		Oldest:        func() []recent.Record { return newest.Oldest(ctx, opts.Topic) },
	})
}
