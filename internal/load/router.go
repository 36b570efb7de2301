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
	Encode:      "use --format decoded with -K, or --format jsonl with --key-schema",
	Insist:      "add --force",
}

// newRouter returns the router for a load.
func newRouter(ctx context.Context, s source.Source, newest *recent.Reader, to *topic, opts *Options) *placement.Router {
	return placement.New(placement.Options{
		Topic:         opts.Topic,
		Partitioner:   s.Info().Partitioner,
		KeepPartition: opts.KeepPartition,
		HasPartition:  opts.Partition != nil,
		Insists:       opts.Force,
		IsCompacted:   func() bool { return to.config.Compact },
		Later:         to.look.Check,
		Advice:        placementAdvice,
		Warn:          func(message, detail string) { opts.Warn(message + ": " + detail) },
		Recent:        func(since time.Time) ([]recent.Record, error) { return newest.Records(ctx, opts.Topic, since) },
		Oldest:        func() ([]recent.Record, error) { return newest.Oldest(ctx, opts.Topic) },
	})
}
