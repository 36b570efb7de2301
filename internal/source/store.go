package source

import (
	"context"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// This file declares what a mount needs. Methods that may wait for a cluster take a context.

// Store is a Source that can be mounted.
type Store interface {
	Source
	// Abilities returns what only some stores can do.
	Abilities() *Abilities
	// Name is shown by mount and df.
	Name() string
	// LogDirs returns the store's log directories, none if it isn't on local disks.
	LogDirs() []string
	Writable() bool
	// ReadsCommitted reports whether readers get only committed records, and SkipsCorrupt whether views skip damage.
	ReadsCommitted() bool
	SkipsCorrupt() bool

	// Partition finds a partition. It doesn't look for new records, as Partition.Refresh does.
	Partition(ctx context.Context, tp naming.TopicPartition) (Partition, error)
	// Partitions returns all partitions, sorted by topic and number.
	Partitions(ctx context.Context) []Partition
	// TopicLog returns the topic to produce to.
	TopicLog(ctx context.Context, name string) (TopicLog, error)
	// AddPartition adds the next partition to a topic, or creates the topic.
	AddPartition(ctx context.Context, tp naming.TopicPartition) error
	// DeletePartition deletes the last partition of a topic.
	DeletePartition(ctx context.Context, tp naming.TopicPartition) error
	// PreviewConfig tells what Configure would do with valid changes.
	PreviewConfig(ctx context.Context, topic string, changes map[string]string) (config.Preview, error)

	// AwaitGroups returns when the methods for groups can be called.
	AwaitGroups(ctx context.Context) error
	GroupPosition(ctx context.Context, group string, tp naming.TopicPartition) (groups.Position, error)
	// SyncOffsets makes the committed offsets durable.
	SyncOffsets(group string) error
}

// ConfigStore holds the configuration of topics.
type ConfigStore interface {
	// TopicConfig returns the keys that were set for a topic.
	TopicConfig(ctx context.Context, topic string) (map[string]string, error)
	// EffectiveConfig returns the value that applies for each key, nil if unknown.
	EffectiveConfig(ctx context.Context, topic string) (map[string]config.Value, error)
	// Configure changes some keys of a topic's configuration. An empty value removes its key.
	Configure(ctx context.Context, topic string, changes map[string]string) error
	// CheckConfig returns the error that Configure would return, as far as that can be known.
	CheckConfig(ctx context.Context, topic string, changes map[string]string) error
}

// Target is a partition or topic that records can be produced to.
type Target interface {
	Name() string
	Writable() bool
	Deleted() bool
	ModTime() time.Time
	// Sync makes all records durable that were produced before the call.
	Sync() error
	// NewLineWriter returns a Writer that produces a record from each line.
	NewLineWriter(f format.Format) Writer
	// NewValueWriter returns a writer that produces a single record with this key.
	NewValueWriter(key []byte) ValueWriter
}

// TopicLog is a topic that records can be produced to.
type TopicLog interface {
	Target
	Destination
	Partitions() []Partition
	// Refused returns the last line that was refused, or nil.
	Refused() *partition.RefusedLine
}

// Partition is the log of a topic-partition.
type Partition interface {
	Target
	TopicPartition() naming.TopicPartition
	// ID is unique among all partitions of a store. A partition that is deleted and created again
	// gets a new one.
	ID() uint32
	// Identity tells the partition from an earlier one with its name, and is the same in every mount.
	Identity() string
	// AwaitReady waits until the partition can be read and written.
	AwaitReady(ctx context.Context) error
	// AwaitTransactions waits until it is known which records are committed, if that matters to readers.
	AwaitTransactions(ctx context.Context) error
	// Refresh looks for records that other processes have appended. If the log can't be
	// read, it returns the reason.
	Refresh() error
	// Offline returns the reason why the partition can't be read or written, or nil.
	Offline() error
	Status(ctx context.Context) partition.Status
	// Cleanings rises whenever the store finds that the cleaner may have removed records.
	Cleanings() int64
	// HasKept reports whether it is certain, although Cleanings has risen, that the cleaner has removed no record below an offset in
	// favor of one from there on.
	HasKept(ctx context.Context, end int64) (bool, error)
	// Bounds returns the log start offset and the end of the log, after a Refresh.
	Bounds(ctx context.Context) (start, end int64, err error)
	// DeleteRecords deletes the records below an offset, and returns the new log start offset.
	DeleteRecords(ctx context.Context, before int64) (int64, error)
	// Formatter returns the formatter for a format, with the current schemas.
	Formatter(f format.Format) format.Formatter
	// Select returns the selected records as text.
	Select(f format.Format, only view.Selection) Text
	// Follow returns a reader of the records that are appended from now on.
	Follow(ctx context.Context, f format.Format) (Follower, error)
	// NewBatchWriter returns a Writer that takes record batches.
	NewBatchWriter() Writer

	// Locate finds a record. Without a matching record, it and the next three methods return layout.ErrNoRecord.
	Locate(ctx context.Context, offset int64) (Record, error)
	// Earliest and Latest return the offset of the first and of the last record.
	Earliest(ctx context.Context) (int64, error)
	Latest(ctx context.Context) (int64, error)
	// OffsetForTime returns the offset of the first record at or after a time in milliseconds
	// since 1970.
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	// NewestOffsets returns the offset from which Offsets lists the newest n records. It returns
	// the log start offset if n is 0.
	NewestOffsets(ctx context.Context, n int) (int64, error)
	Offsets(from int64) Offsets
}

// Offsets iterates over the offsets that have a record.
type Offsets interface {
	Next(ctx context.Context) bool
	Offset() int64
	Err() error
	Close()
}

// Record is a record that was found.
type Record interface {
	Offset() int64
	// Timestamp is in milliseconds since 1970, −1 for none.
	Timestamp() int64
	PartSize(part record.Part) (int64, error)
	ReadPart(ctx context.Context, part record.Part) ([]byte, error)
	ReadRecord(ctx context.Context) (*record.Record, error)
	// WithSchemas returns the same record, whose JSON is decoded with schemas.
	WithSchemas(ctx context.Context, schemas format.Schemas) (Record, error)
	// Stale reports whether the record must be located again before it is read.
	Stale() bool
}

// Text is records as text. It grows with the log.
type Text interface {
	// Announce returns a size at once. If the text would take long to measure, the size is not exact, but
	// larger than the text.
	Announce(ctx context.Context) (size int64, exact bool, err error)
	// Estimate returns the likely length of the text, for a program that only shows it. It must follow an Announce that isn't exact.
	Estimate(ctx context.Context) (int64, error)
	// IsExact reports whether Announce returns the length of the text: no estimate, and no size with gaps.
	IsExact(ctx context.Context) (bool, error)
	// Unmeasured returns about how many bytes of the log SizeContext would read. A result over most is a rough one.
	Unmeasured(ctx context.Context, most int64) (int64, error)
	// SizeContext returns the length of the text.
	SizeContext(ctx context.Context) (int64, error)
	// Numbering changes when records get other positions. It is the same in every mount.
	Numbering(ctx context.Context) (uint64, error)
	Open() TextReader
}

// TextReader reads a Text. Its methods may be called by several goroutines at once.
type TextReader interface {
	// SizeContext returns the announced size, and how much the text has grown since.
	SizeContext(ctx context.Context) (int64, error)
	// ReadText returns size bytes from a position, or fewer if the text ends. The caller must
	// release buf, if it isn't nil, when it no longer needs the text.
	ReadText(ctx context.Context, pos int64, size int) (text []byte, buf *view.Bytes, err error)
	// ReadPages is like ReadText, for reads with which the kernel fills its page cache.
	ReadPages(ctx context.Context, pos int64, size int) (text []byte, buf *view.Bytes, err error)
	// These methods are those of a textfile.Reader.
	Text() textfile.Text
	IsEstimate() bool
	HasTail(ctx context.Context, bytes int64) (bool, error)
	SetUpperHalf(textfile.UpperHalf)
	StopAtKnownEnd(stops bool)
	End() int64
	// Again opens the same file again, with the same size.
	Again() TextReader
	Close()
}

// Follower waits for new records, and returns them as text.
type Follower interface {
	// ReadText returns up to size bytes, as TextReader.ReadText does. It waits until there are some.
	ReadText(ctx context.Context, size int) (text []byte, buf *view.Bytes, err error)
	Close()
}

// Writer produces records from what is written to it. It is used by one goroutine at a time.
type Writer interface {
	// WriteContext takes all of b, or returns how much it has taken and an error.
	WriteContext(ctx context.Context, b []byte) (int, error)
	// Pending reports whether there is an unfinished record, which FlushContext ends.
	Pending() bool
	FlushContext(ctx context.Context) error
}

// ValueWriter produces a single record. Until FlushContext, its value can be changed like a file.
type ValueWriter interface {
	Writer
	// Begin sets the value to start from.
	Begin(value []byte)
	// Supersede makes the record count as newer than one of its key in a partition, with a timestamp.
	Supersede(partition int, timestamp int64)
	WriteAt(b []byte, off int64) (int, error)
	ReadAt(b []byte, off int64) int
	Truncate(size int64) error
}
