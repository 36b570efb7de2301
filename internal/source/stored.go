package source

import (
	"context"
	"errors"

	"klogfs/index"
	"klogfs/internal/base/metric"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

// Stored has logs as they were written, with markers and aborted records. Kafka's clients need these. Package replicas
// implements it. It is safe for concurrent use.
type Stored interface {
	Info() StoredInfo
	// Ready waits until the logs are open, which can take a while after a crash. Only Info and Catalog work before that.
	Ready(ctx context.Context) error
	// Writer returns nil unless the source is an own store that this process writes to.
	Writer() StoredWriter
	// Catalog returns the topics as they are now if fresh is set. Otherwise they may be a second old, unless there is a Writer.
	Catalog(fresh bool) *Catalog
	// TopicConfig returns each key of a topic's configuration. What the source doesn't know has Kafka's default.
	TopicConfig(t *StoredTopic) map[string]config.Value
	// Properties returns the server properties that the source was opened with.
	Properties() config.Server
	// Await returns when one of some logs no longer has the end that was seen, or when the context ends.
	Await(ctx context.Context, seen []SeenEnd)

	// Groups and Group are like those of a GroupAdmin, but an unknown group has no commits and is no error, and
	// negative offsets are returned as they were committed. With groups.ErrMissingCommits, Group also returns the newer commits.
	Groups() ([]string, error)
	Group(name string) (map[naming.TopicPartition]groups.Committed, error)
	// Pending returns the partitions for which open transactions have commits of a group.
	Pending(group string) (map[naming.TopicPartition]bool, error)
	// Commit stores commits as they are, also beyond the end of a log. With an error, it stores none.
	Commit(group string, commits map[naming.TopicPartition]groups.Committed) error

	// Collect sends the metrics of a mirror, or of a store that this process writes to.
	Collect(metric.To)
	Close() error
}

// A StoredWriter changes an own store for Kafka's clients. Its methods are those of a logstore.Store.
type StoredWriter interface {
	FindPartition(tp naming.TopicPartition) (*logstore.Partition, error)
	// TopicDefaults returns the server properties.
	TopicDefaults() config.Server
	CheckNewTopic(name string, settings map[string]string) error
	CreateTopic(name string, partitions int32, settings map[string]string) error
	GrowTopic(name string, partitions int32) error
	AlterTopic(name string, settings map[string]string) error
	AlterTopicConfig(name string, changes map[string]string) error
	PreviewTopic(name string, settings map[string]string) (config.Preview, error)
	PreviewTopicConfig(name string, changes map[string]string) (config.Preview, error)
	DeleteTopic(name string) error
	DeleteOffsets(group string, partitions ...naming.TopicPartition) error
	Usage() []logstore.DirUsage
	GroupCoordinator() *groups.Groups
	// Opened returns the store itself, and its disk. BeforeClose adds a function that Close of the source calls first.
	Opened() (*logstore.Store, disk.FS)
	BeforeClose(func())
}

// An Endpoint serves a mounted store to Kafka's clients.
type Endpoint interface {
	// WithoutMembers calls change unless a group has members, and then returns ErrActiveGroup. None joins meanwhile.
	WithoutMembers(group string, change func() error) error
	// Listening describes the endpoint.
	Listening() *tree.Listening
}

// ErrStateDir is returned if the directory for new commits can't be used.
var ErrStateDir = errors.New("state directory")

// StoredInfo describes a Stored source.
type StoredInfo struct {
	ClusterID string   `json:"clusterId"`
	LogDirs   []string `json:"logDirs"`
	// Commits is the directory that new commits go to. It is empty if they are only in memory.
	Commits string `json:"commitsDir,omitzero"`
}

// A Catalog has the topics of a source at one moment. Nobody changes it.
type Catalog struct {
	// Topics is sorted by name.
	Topics []*StoredTopic
	ByName map[string]*StoredTopic
	ByID   map[[16]byte]*StoredTopic
}

// A StoredTopic is a topic of a Catalog.
type StoredTopic struct {
	Name string
	ID   [16]byte
	// Logs has an element for each partition. It is nil if only other brokers' disks have the log.
	Logs []StoredLog
}

// A StoredLog is the log of one partition. It is comparable.
type StoredLog interface {
	// State returns the log's offsets. They are at most a hundredth of a second old, or current if fresh is set.
	State(fresh bool) (LogState, error)
	// CheckComplete returns status.ErrIncomplete if clients must not read the log, because a mirror has never had all of its topic.
	CheckComplete() error
	// Fetch returns whole batches, from the one that has an offset. It never returns a damaged batch. If the offset is
	// in one, the error is a *batch.CorruptionError. The state is also valid with ErrOffsetOutOfRange.
	Fetch(r FetchRange) (Fetched, error)
	// StableOffset returns the last stable offset.
	StableOffset() (int64, error)
	// OffsetForTime returns the first record at or after a time in milliseconds since 1970, or ErrNoRecord.
	OffsetForTime(at int64) (offset, timestamp int64, err error)
	// MaxTimestamp returns the latest time of a record, or −1.
	MaxTimestamp() (int64, error)
	// EpochAt returns the leader epoch of an offset, or −1.
	EpochAt(offset int64) int32
	// EpochEnd returns where a leader epoch ends.
	EpochEnd(epoch int32) (partition.EpochEnd, error)
	// Producers returns the idempotent and transactional producers that the log knows, in the order of their IDs.
	Producers(ctx context.Context) ([]index.ProducerEntry, error)
	// Usage describes the files of the log, without reading them.
	Usage() LogUsage
}

// LogState has the log start offset, the log end offset, and a leader epoch that no batch exceeds.
type LogState struct {
	Start, End int64
	Epoch      int32
}

// LogUsage describes the files of a log.
type LogUsage struct {
	LogDir         string
	Bytes          int64
	CorruptBatches int
	Offline        bool
}

// SeenEnd is the end offset that a reader has seen.
type SeenEnd struct {
	Log StoredLog
	End int64
}

// A FetchRange says what to fetch.
type FetchRange struct {
	Offset int64
	// MaxBytes limits the size of the batches. If AtLeastOne is set, the first batch may be larger.
	MaxBytes   int64
	AtLeastOne bool
	// Committed makes the fetch end at the last stable offset, and list the aborted transactions.
	Committed bool
}

// Fetched is a part of a log.
type Fetched struct {
	LogState
	// Stable is the last stable offset. Unless the fetch was Committed, it is −1 if finding it would take long.
	Stable int64
	// Next is the offset after the batches.
	Next int64
	// The batches are in File, or in Bytes if the file doesn't have them in format 2. If both are set, Bytes has empty batches
	// that come first.
	Bytes []byte
	File  FileRange
	// Aborted has the aborted transactions with records in the batches.
	Aborted []index.AbortedTxn
}

// Size returns the size of the batches in bytes.
func (f *Fetched) Size() int64 { return int64(len(f.Bytes)) + f.File.Size }

// A FileRange is a part of a segment. It keeps no file open.
type FileRange struct {
	Segment   SegmentFile
	Pos, Size int64
}

// A SegmentFile is the log file of a segment. Its methods fail once the segment is deleted or replaced.
type SegmentFile interface {
	ReadFull(b []byte, pos int64) error
	// WithFd calls a function with the descriptor of the open file. It returns errors.ErrUnsupported for a file without a descriptor.
	WithFd(use func(fd int) error) error
	// Hold returns the same file, whose methods work until release is called, even if the segment is deleted or replaced.
	Hold() (held SegmentFile, release func(), err error)
}
