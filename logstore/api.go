package logstore

import (
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// These names are here so that most programs need to import only this package. The results of
// methods have the types of the packages below it.

// TopicPartition is the name of a partition: its topic and its number.
type TopicPartition = layout.TopicPartition

// ParseTopicPartition parses the name of a partition's directory, such as orders-0.
func ParseTopicPartition(name string) (TopicPartition, error) {
	return layout.ParseTopicPartition(name)
}

// ValidateTopic returns ErrInvalidTopic or ErrNameTooLong if no topic can have the name.
func ValidateTopic(name string) error { return layout.ValidateTopic(name) }

// IsLogDir reports whether a directory has a file that only log directories have.
func IsLogDir(dir string) bool { return logdir.IsLogDir(dir) }

// LogDirAround looks for a log directory at an absolute path and above it. The result is "" if it finds
// none.
func LogDirAround(path string) string { return logdir.Around(path) }

// Records.
type (
	// ProducerRecord is a record to append.
	ProducerRecord = format.ProducerRecord
	// Record is a stored record with its key, value and headers.
	Record = record.Record
	// Selection selects records by offset and timestamp.
	Selection = view.Selection
	// Format is a format of records as text, with one line for each record.
	Format = format.Format
)

// The formats of records as text.
const (
	FormatValues  = format.Values
	FormatJSONL   = format.JSONL
	FormatTSV     = format.TSV
	FormatDecoded = format.Decoded
)

// Everything selects all records.
func Everything() Selection { return view.Everything() }

// HighWatermark makes DeleteRecords delete all records.
const HighWatermark = partition.HighWatermark

// The values of Options.Isolation.
const (
	ReadUncommitted = txn.ReadUncommitted
	ReadCommitted   = txn.ReadCommitted
)

// Errors for invalid values.
var (
	// ErrInvalidConfig is returned for an unknown configuration key or an invalid value.
	ErrInvalidConfig = config.ErrInvalidConfig
	// ErrInvalidTopic is returned for a name that no topic or partition can have.
	ErrInvalidTopic = layout.ErrInvalidTopic
	// ErrInvalidGroup is returned for a name that no consumer group can have.
	ErrInvalidGroup = groups.ErrInvalidGroup
	// ErrNameTooLong is returned for a topic name that is too long.
	ErrNameTooLong = layout.ErrNameTooLong
	// ErrInvalidRecord is returned for a record that the topic's configuration doesn't allow.
	ErrInvalidRecord = config.ErrInvalidRecord
	// ErrInvalidLine is returned for a line that isn't a record in its format.
	ErrInvalidLine = format.ErrInvalidLine
	// ErrInvalidBatch is returned for a record batch that can't be appended.
	ErrInvalidBatch = txn.ErrInvalidBatch
	// ErrTooLarge is returned if a record batch is larger than max.message.bytes or segment.bytes.
	ErrTooLarge = produce.ErrTooLarge
)

// Errors that methods of partitions can return.
var (
	// ErrNoRecord is returned if there is no record with the given offset, time or key.
	ErrNoRecord = layout.ErrNoRecord
	// ErrDeleted is returned if the partition was deleted.
	ErrDeleted = layout.ErrDeleted
	// ErrClosed is returned if the store was closed.
	ErrClosed = layout.ErrClosed
	// ErrNotCompacted is returned by Compact if the topic's cleanup.policy doesn't include compact.
	ErrNotCompacted = clean.ErrNotCompacted
	// ErrUnknownGroup is returned if a consumer group hasn't committed an offset.
	ErrUnknownGroup = groups.ErrUnknownGroup

	ErrReadOnly         = partition.ErrReadOnly
	ErrOffline          = partition.ErrOffline
	ErrRecovering       = partition.ErrRecovering
	ErrLost             = partition.ErrLost
	ErrOffsetOutOfRange = partition.ErrOffsetOutOfRange
	ErrNotDeletable     = partition.ErrNotDeletable
)
