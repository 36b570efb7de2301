package logstore

import (
	"context"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/record"
)

// Log has those methods of partition.Log that are safe while a store uses the log.
type Log interface {
	// Name returns the name of the partition's directory, such as orders-0. LogDir returns the log
	// directory that it is in, and ID a number that no other partition has while the store is open.
	Name() string
	TopicPartition() naming.TopicPartition
	LogDir() string
	ID() uint32

	// Ready returns a channel that is closed when the log is open, and AwaitReady waits for that. Until
	// then, reads and writes return ErrRecovering. Offline returns the reason if the partition can't be
	// read or written, else nil.
	Ready() <-chan struct{}
	AwaitReady(ctx context.Context) error
	// AwaitTransactions waits until the log was read to know which records are committed. It returns at once
	// if readers get all records.
	AwaitTransactions(ctx context.Context) error
	// StableEnd returns the offset up to which a reader may commit, and MayPass whether others may go further.
	StableEnd() (int64, error)
	MayPass() bool
	Offline() error
	Deleted() bool
	Writable() bool
	Config() config.Topic
	ModTime() time.Time

	// Bytes, SegmentCount and CorruptBatches describe the log's files. Lost and Cuts return what was
	// missing or removed at the end of the log when it was opened.
	Bytes() int64
	SegmentCount() int
	CorruptBatches() int
	Lost() *layout.OffsetRange
	Cuts() []partition.Cut

	// The log has the offsets from LogStartOffset to before EndOffset. Offsets lists the records from
	// an offset on. Lag returns the number of offsets from an offset on.
	LogStartOffset() int64
	EndOffset() int64
	Offsets(from int64) *partition.Offsets
	NewestOffsets(n int) (int64, error)
	Lag(offset int64) (int64, error)

	// Earliest returns the first record, and Latest the last one. OffsetForTime returns the first record
	// at or after a time in milliseconds since 1970. If the log has no such record, the error is
	// ErrNoRecord.
	Earliest() (record.Location, error)
	Latest() (record.Location, error)
	OffsetForTime(timestamp int64) (record.Location, error)

	// Refresh reads what a broker has changed since the last call.
	Refresh() error

	// Sync makes all records durable that were appended before the call. Roll starts a new segment.
	Sync() error
	Roll() error
	// DeleteRecords deletes the records below an offset, or all of them for HighWatermark, which is −1. It
	// returns the new log start offset.
	DeleteRecords(before int64) (int64, error)
	// DiscardCorrupt removes damage. It takes effect when the store is opened the next time.
	DiscardCorrupt() (partition.Discarded, error)
}
