package source

import (
	"context"

	"klogfs/internal/base/metric"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/status"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
	"klogfs/logstore/raw"
	"klogfs/logstore/record"
)

// Abilities is what a mount uses beyond the methods of a Store. If a store lacks one of them, its mount
// lacks the files for it.
type Abilities struct {
	// Describe adds what the store knows to the status of its mount.
	Describe func(*tree.Status)
	// Metrics sends the metrics of the store.
	Metrics metric.Collector
	// Mirror tells how far a mirror is behind its cluster.
	Mirror func() *status.Status
	// Incomplete returns the sorted topics of a mirror that must not be read now, because it has never had all of them.
	Incomplete func() []string
	// SetAside returns the content of tree.SetAsideFile.
	SetAside func() ([]byte, error)
	// GroupState returns Kafka's name for the state of a consumer group, and the number of its members.
	GroupState func(ctx context.Context, group string) (state string, members int, err error)
	// GroupExpires reports whether the cluster will delete the offsets of a group, whatever is committed.
	GroupExpires func(ctx context.Context, group string) (bool, error)
	// TopicEnds returns the ends of the partitions that a topic has now. Each is a FetchedPartition.
	TopicEnds func(ctx context.Context, topic string) ([]tree.End, error)
	// ListedSize can take the place of a text's Announce if the size is only shown, and would be an estimate anyway. It reports
	// whether it has one. It is set if each Announce takes a round trip.
	ListedSize func(ctx context.Context, text Text) (int64, bool)
	// IsJustAnnounced reports whether a text's Announce has returned less than half a round trip ago, and no change was seen
	// since. It is set together with ListedSize.
	IsJustAnnounced func(text Text) bool
	// KnownEnd returns the end of a partition's readable records, as far as the store has looked. It asks no cluster.
	KnownEnd func(p Partition) KnownEnd
	// PollEnds looks for new records in partitions that are sorted by topic. It doesn't wait for a cluster. It is set together with
	// KnownEnd.
	PollEnds func(parts []Partition)
	// WholeTopics is for the files that show all partitions of a topic.
	WholeTopics *WholeTopics
	// AfterTopicChange calls a function after partitions were deleted or a topic has gained or lost its keys, until stop is
	// called. If this process makes the change, the function returns before the change does.
	AfterTopicChange func(changed func()) (stop func())
	// RoomForConfig returns an error if the disk has no room for size more bytes of configuration.
	RoomForConfig func(size int) error
	Raw           RawStore
	// RunPass and MeasureSizes are those of a Keeper. They are set together.
	RunPass      func(ctx context.Context, command string) error
	MeasureSizes func(ctx context.Context) (int64, error)

	// The rest is for package selected. Every other store has a Monitor, which takes its samples.
	Monitor *activity.Monitor
	// Narrow limits Describe, Metrics, Mirror, SetAside, RunPass, MeasureSizes and Gaps to some topics. It is called before them.
	// Without it, they tell nothing about topics.
	Narrow func(has func(topic string) bool)
	// Gaps returns the content of tree.GapsFile.
	Gaps func(ctx context.Context) (tree.Gaps, error)
}

// A KnownEnd changes when a log gets new records.
type KnownEnd struct {
	// Offset is −1 if the log can't be read.
	Offset int64
	// Truncation is the last one of the log.
	Truncation *partition.Truncation
}

// RawStore shows the files of a store as those of a single log directory.
type RawStore interface {
	// CheckLogDirs returns an error while a listing may lack files, because a log directory is gone.
	CheckLogDirs() error
	RootFiles() []string
	RootFile(name string) (logstore.RootContent, error)
}

// The interfaces below are abilities of what a Store returns.

// KeyedTopic is a TopicLog that finds the newest record of each key.
type KeyedTopic interface {
	TopicLog
	// Compacted tells whether the topic was compacted at the last look. AwaitPolicy looks again, if that takes a cluster.
	Compacted() (is, isKnown bool)
	AwaitPolicy(ctx context.Context)
	// AwaitKeys returns when the methods below can be called.
	AwaitKeys(ctx context.Context) error
	// KeysStatus returns the progress of reading the keys. On a disk, it starts that. A cluster has none before the first lookup.
	KeysStatus() *keys.Status
	// LastOfKey returns the newest record or tombstone of a key that lookups have seen. Without one, its timestamp is 0.
	LastOfKey(key []byte) (keys.Place, error)
	// These see all that was committed before the call. Without a value for the key, they return layout.ErrNoRecord.
	Keys(ctx context.Context) (*keys.List, error)
	FindKey(ctx context.Context, key []byte) (Partition, Record, error)
	DeleteKey(ctx context.Context, key []byte) error
}

// PreparedTarget is a Target that must learn its configuration from a cluster before each write.
type PreparedTarget interface{ Prepare(ctx context.Context) }

// RawPartition is a Partition whose files can be shown.
type RawPartition interface {
	Partition
	LogDir() string
	RawFiles() ([]raw.File, error)
	RawFile(name string) (raw.File, error)
	OpenRaw(name string) (*raw.Reader, error)
}

// StoredPartition is a Partition in a log directory.
type StoredPartition interface {
	LogDir() string
	SegmentCount() int
	Bytes() int64
	CorruptBatches() int
	// StableEnd returns the end of what can be read without passing an open transaction.
	StableEnd() (int64, error)
	// MayPass reports whether its views may go further.
	MayPass() bool
	// ResidentBytes returns how much of the log is in the page cache, false if unknown.
	ResidentBytes() (int64, bool)
}

// FetchedPartition is a Partition whose batches are fetched, and not in files.
type FetchedPartition interface {
	Partition
	Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, []byte, error)
}

// StoredRecord is a Record in a segment on a local disk. Large ones aren't copied to memory.
type StoredRecord interface {
	// Large reports whether the record must be read with Open.
	Large() bool
	Open(part record.Part) *record.Reader
	// Span returns the value as a part of the segment's file, false if it is compressed.
	Span() (*record.Span, bool, error)
}

// StableText is a Text that never shifts without notice. Those of a cluster do, when its cleaner runs.
type StableText interface {
	// Generation changes when the text shifts.
	Generation() uint64
}
