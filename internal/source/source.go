// Package source says what a source is: topics, their logs, and consumer groups. Three packages implement that, and
// package open chooses one of them.
//
//	local     log directories: an own store, a broker's disk or a mirror
//	remote    a cluster
//	mounted   a mount of either, through its files
//
// Commands need only a Source. A mount needs more, which only local and remote have: see Store. Kafka's clients
// need the batches as they were written, which package replicas has: see Stored.
//
// The tests in internal/test/sourcetest hold all three to what is said here.
package source

import (
	"context"
	"errors"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
	"klogfs/logstore/partitioner"
)

// A Source is safe for concurrent use. It returns the errors of package logstore, and those of this package. If it is
// read-only, each change returns partition.ErrReadOnly.
type Source interface {
	Info() Info
	// Log returns the log of a partition, or ErrUnknownTopic.
	Log(ctx context.Context, tp naming.TopicPartition) (Log, error)
	// Watch returns a Watcher to read the logs of some topics, which needn't exist yet.
	Watch(topics Topics) Watcher
	// OpenDestination returns a topic to produce to, or ErrUnknownTopic. Its batches get the codec of Options.Compression,
	// unless the topic demands another one. If the source was opened with ReadOnly, batches can be encoded, but not stored.
	OpenDestination(ctx context.Context, topic string) (Destination, error)
	Sampler
	TopicAdmin
	GroupAdmin
	Close() error
}

// Options say how a source is opened. Each kind ignores those that don't apply to it.
type Options struct {
	logstore.Options
	// A mount has its own Isolation and SkipCorrupt, unless these are marked as given.
	IsolationGiven, SkipCorruptGiven bool
	// Follow must be set if logs are watched for new records. Then a watcher of a mount ends with it.
	Follow bool

	// OnQuota, unless it is nil, is called when a quota begins to slow down a cluster or its mount, and when that has ended.
	OnQuota func(quota.Status)

	// The rest is for a cluster. Timeout is how long an operation waits for it.
	Login   login.Config
	Timeout time.Duration
	// Replicas is the replication factor of new topics. 0 means the cluster's default.
	Replicas int16
	// OnlyTopics, unless it is nil, has the topics that a listing asks for, in place of all.
	OnlyTopics []string
	// CacheBytes is how many bytes of fetched batches are kept in a file in CacheDir.
	CacheBytes int64
	// HistoryDir, if it isn't "", keeps what the next mount needs to give views the same inode numbers.
	HistoryDir string
}

// Info describes a source. It doesn't change while the source is open.
type Info struct {
	// Name is the source as users write it. What describes it in a sentence.
	Name, What string
	// LogDirs has the log directories, also those behind a mount. A cluster has none.
	LogDirs []string
	// IsSelection is set if the source shows only some topics. Its mount then has raw/ in LogDirs, which can't be listed.
	IsSelection bool
	// ClusterID is that of a cluster, also for a broker's disk or a mirror. It is "" for a store or a mount, and if it is unknown.
	ClusterID string
	// SkipCorrupt is set if readers should skip damaged batches.
	SkipCorrupt bool
	// Timeout is how long a call waits for a network. It is 0 if no call does.
	Timeout time.Duration
	// Volatile is set if an offset may get another record without notice, as after an unclean election.
	Volatile bool
	// Readers is how many parts of logs should be read at a time.
	Readers int
	// SmallReads is how many small parts should be, if that is more because their reads share requests.
	SmallReads int
	// Partitioner is that of the options. Without one there, a mount has its own.
	Partitioner partitioner.Partitioner
}

// Slow reports whether calls wait for a network.
func (i Info) Slow() bool { return i.Timeout > 0 }

// A Log is the log of one partition.
type Log interface {
	// Bounds returns the log start offset and the log end offset as they are now.
	Bounds(ctx context.Context) (start, end int64, err error)
	// OffsetForTime returns the offset of the first record at or after a time in milliseconds since 1970, or ErrNoRecord.
	OffsetForTime(ctx context.Context, timestamp int64) (int64, error)
	// DeleteRecords deletes the records below an offset, or all for −1, and returns the new log start offset. It returns
	// ErrOffsetOutOfRange for an offset after the end, and ErrNotDeletable if the topic is only compacted.
	DeleteRecords(ctx context.Context, before int64) (int64, error)
}

// A Sampler shows what happens in a source. It changes nothing. If a disk or a mount hangs, a call may never return.
type Sampler interface {
	// Sample returns the state of all partitions. What is wrong with them is part of the sample.
	Sample(ctx context.Context) (*activity.Sample, error)
	// Newest returns the beginnings of the last records of a partition, the newest first.
	Newest(ctx context.Context, tp naming.TopicPartition) ([]activity.Record, error)
}

// A TopicAdmin manages topics. For a topic that doesn't exist, its methods return ErrUnknownTopic. If no topic
// can have the name, they may return ErrInvalidTopic instead.
type TopicAdmin interface {
	// TopicNames returns the names of all topics, sorted. Options.Topics doesn't limit them.
	TopicNames(ctx context.Context) ([]string, error)
	// Topic describes a topic. It may leave out the configuration.
	Topic(ctx context.Context, name string) (logstore.Topic, error)
	// CreateTopic creates a topic, with num.partitions partitions if partitions is 0. It returns ErrTopicExists,
	// ErrInvalidTopic or ErrInvalidConfig, and creates nothing then.
	CreateTopic(ctx context.Context, name string, partitions int32, config map[string]string) error
	// GrowTopic adds partitions to a topic until it has a number of them.
	GrowTopic(ctx context.Context, name string, partitions int32) error
	DeleteTopic(ctx context.Context, name string) error
	ConfigStore
}

// A GroupAdmin manages consumer groups.
type GroupAdmin interface {
	// Groups returns the names of the groups that have committed offsets, sorted.
	Groups(ctx context.Context) ([]string, error)
	// Group returns the offsets that a group has committed, or ErrUnknownGroup. For a group of another kind, the error
	// also is groups.ErrNotConsumerGroup. A mount tells only the field Offset.
	Group(ctx context.Context, name string) (map[naming.TopicPartition]groups.Committed, error)
	// Members returns which running consumer of a group reads each partition, or ErrMembersUnknown.
	Members(ctx context.Context, group string) (map[naming.TopicPartition]Member, error)
	// CommitOffsets commits the next offset that a group will read in some partitions. It returns ErrOffsetOutOfRange
	// for an offset after the end of a log.
	CommitOffsets(ctx context.Context, group string, offsets map[naming.TopicPartition]int64) error
	// DeleteOffsets deletes the offsets that a group has committed for some partitions, or the group if none is given.
	// It returns ErrUnknownGroup for an offset that wasn't committed.
	DeleteOffsets(ctx context.Context, group string, partitions ...naming.TopicPartition) error
}

// A Member is a running consumer.
type Member = cluster.Member

// CommittedOffsets is like GroupAdmin.Group. It returns ErrUnknownGroup only if a consumer group can get this name.
func CommittedOffsets(ctx context.Context, s GroupAdmin, group string) (map[naming.TopicPartition]int64, error) {
	all, err := s.Group(ctx, group)
	if errors.Is(err, groups.ErrNotConsumerGroup) {
		return nil, errors.New(err.Error())
	}
	offsets := make(map[naming.TopicPartition]int64, len(all))
	for tp, c := range all {
		offsets[tp] = c.Offset
	}
	return offsets, err
}

// A Keeper is a Source with log directories, or their mount.
type Keeper interface {
	Source
	// Status returns what a mount would tell about the log directories now.
	Status() (tree.Status, error)
	// RunPass runs one of tree.Passes at once. Status has its result. Topics may follow its name, separated by spaces.
	RunPass(ctx context.Context, command string) error
	// MeasureSizes measures the texts of all partitions, and returns how many bytes of logs it has read.
	MeasureSizes(ctx context.Context) (int64, error)
	// LogSizes returns the log directory, the size and the known damage of each partition of some topics.
	LogSizes(has func(topic string) bool) ([]partition.Status, error)
}

// Errors that only a cluster causes.
var (
	// ErrTimeout is returned if an operation hasn't succeeded within Info.Timeout.
	ErrTimeout = errors.New("timed out")
	// ErrTooFewReplicas is returned instead if a partition had fewer replicas in sync than min.insync.replicas.
	ErrTooFewReplicas = cluster.ErrTooFewReplicas
	// ErrDenied is returned if an ACL is missing, or the cluster rejects the login.
	ErrDenied = cluster.ErrDenied
	// ErrUnsupported is returned if the cluster lacks a request.
	ErrUnsupported = cluster.ErrUnsupported
	// ErrPolicy is returned if the cluster allows nobody to do something.
	ErrPolicy = cluster.ErrPolicy
	// ErrActiveGroup is returned for a change of a group's offsets while consumers use them.
	ErrActiveGroup = cluster.ErrActiveGroup
	// ErrMembersUnknown is returned for the members of a group in a mounted cluster, or in a mount that serves clients.
	ErrMembersUnknown = errors.New("a mount doesn't show a group's members: give kafka://HOST:PORT to see them")
)
