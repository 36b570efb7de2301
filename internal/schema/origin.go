package schema

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// An Origin is where records come from, as far as their schemas are concerned. It has either a Finder or Watch.
type Origin struct {
	Finder OriginFinder
	// Watch returns a function that returns the logs of a topic as they are at each call.
	Watch func(topic string) func(context.Context) ([]Log, error)
	// ClusterID is empty if it is unknown.
	ClusterID string
}

// An OriginFinder finds schemas itself, as a mount does.
type OriginFinder interface {
	FindSchema(ctx context.Context, id ID, tp naming.TopicPartition) (*Schema, error)
	// FindSubject looks for the latest version of a subject.
	FindSubject(ctx context.Context, subject string, tp naming.TopicPartition) (Lookup, error)
}

// Log is a partition of the topic with the schemas, at one moment.
type Log struct {
	// History is comparable. It changes if the log is truncated, or deleted and created again.
	History any
	// Err is the reason if there may be further records that can't be read.
	Err error
	// Records yields the records from the offset next on, and moves next past them when the loop ends. It yields an error for each
	// batch that it can't decode, and the loop can continue.
	Records func(ctx context.Context, d *batch.Decoding, next *int64) iter.Seq2[*batch.Record, error]
}
