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
	// End is the end of what can be read. Err is the reason if there may be records after it that can't.
	End int64
	Err error
	// Read returns about size bytes of the records from an offset on.
	Read func(ctx context.Context, from int64, size int) (LogPart, error)
}

// A LogPart is a piece of a Log.
type LogPart struct {
	// Next is the offset at which the next part begins. If it isn't above the offset that was asked for, the log ends there.
	Next     int64
	LogStart int64
	// Batches yields an error for each batch that it can't decode, and the loop can continue.
	Batches func(*batch.Decoding) iter.Seq2[*batch.Records, error]
}
