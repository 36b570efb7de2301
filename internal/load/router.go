package load

import (
	"context"

	"klogfs/internal/source"
	"klogfs/internal/source/admission"
	"klogfs/internal/source/recent"
	"klogfs/logstore/config"
)

var advice = admission.Advice{
	Partitioner:  "add --partitioner",
	Partition:    "choose the partition with -p or --keep-partition",
	Keep:         "add --keep-partition",
	EncodeKeys:   "use --format decoded with -K, or --format jsonl with --key-schema",
	EncodeValues: "use --format decoded, or --format jsonl with --value-schema",
	Force:        "add --force",
}

// newRouter returns the router for a load.
func newRouter(ctx context.Context, s source.Source, newest *recent.Reader, to *topic, opts *Options) *admission.Router {
	topics := &admission.Topics{Records: newest, Partitioner: s.Info().Partitioner, Advice: advice}
	return topics.NewRouter(admission.Writer{
		Topic:         opts.Topic,
		Partition:     opts.Partition,
		KeepPartition: opts.KeepPartition,
		Force:         opts.Force,
		Config:        func() config.Topic { return *to.config },
		HasSubject:    opts.HasSubject,
		Await:         func(read func(context.Context) error) error { return read(ctx) },
		Note:          func(message, detail string) { opts.Note(message + ": " + detail) },
		Warn:          func(message, detail string) { opts.Warn(message + ": " + detail) },
	})
}
