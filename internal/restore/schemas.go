package restore

import (
	"context"

	"klogfs/internal/restore/logcopy"
	"klogfs/internal/restore/replay"
)

// SchemaOptions say how the schemas of a backup are compared with those of a running cluster.
type SchemaOptions struct{}

// schemaCheck keeps the meaning of the records that go into a running cluster.
type schemaCheck struct{}

func (r *restore) newSchemaCheck(replay.Options, *replay.Journal) *schemaCheck { return &schemaCheck{} }

// prepare must run before the records are selected.
func (*schemaCheck) prepare(context.Context) error { return nil }

// adapt adds to the survey of a partition what the check needs.
func (*schemaCheck) adapt(_ *part, s logcopy.Survey) logcopy.Survey { return s }

// finish must run when the records are selected, and before the cluster is changed.
func (*schemaCheck) finish(context.Context) error { return nil }
