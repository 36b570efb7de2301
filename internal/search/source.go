package search

import (
	"context"
	"errors"
	"iter"

	"klogfs/batch"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// ErrUnavailable is returned by a source if a cluster doesn't answer for a partition now, but may later.
var ErrUnavailable = errors.New("not available")

// A Source has the logs of topics.
type Source interface {
	// Partitions returns the partitions of the selected topics as they are now, sorted by topic and number.
	Partitions(ctx context.Context) ([]Partition, error)
	// Readers returns how many parts should be read at a time.
	Readers() int
}

// Partition is the state of a log at one moment.
type Partition struct {
	Log
	logstore.TopicPartition
	// TopicID changes if the topic is deleted and created again.
	TopicID string
	// End is the end of what can be read. Err is the reason if there may be records after it that can't.
	End int64
	Err error
	// Truncation is the last truncation of the log, or nil if the source doesn't tell them.
	Truncation *partition.Truncation
}

// Log reads a partition. It must be comparable. Its methods may be called by several goroutines at once.
type Log interface {
	// LogStartOffset returns the first offset.
	LogStartOffset(ctx context.Context) (int64, error)
	// OffsetForTime returns the offset of the first record at or after a time, or logstore.ErrNoRecord.
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	// Read returns the first part of the selected records, with about size bytes. It should leave as much work as it
	// can to Part.Batches, which runs beside the next call.
	Read(ctx context.Context, only logstore.Selection, size int) (Part, error)
}

// A Part is a piece of a log. It may also have records that weren't selected.
type Part struct {
	// Next is the offset at which the next part begins. If it isn't above the offset that was asked for, the log ends there.
	Next int64
	// LogStart is the log start offset, as far as the source knows it.
	LogStart int64
	// Bytes is about how large the batches are in the log.
	Bytes int64
	// Batches decodes the batches. It yields an error for each one that it can't decode, and the loop can continue.
	Batches iter.Seq2[*batch.Records, error]
}
