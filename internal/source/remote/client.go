package remote

import (
	"context"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/quota"
)

// Client sends requests to a cluster. It is a *cluster.Client, except in tests.
type Client interface {
	ID() string
	Close()
	Seeds() []cluster.Broker
	Quotas() quota.List
	ServeState(ctx context.Context, b cluster.Broker) ([]byte, error)
	TakeListing() *cluster.Listing
	MetadataOf(ctx context.Context, b cluster.Broker, names []string) (cluster.Metadata, error)

	Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error)
	Poll(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error)
	ListOffset(ctx context.Context, r cluster.Replica, at int64) (offset, timestamp int64, err error)
	EpochEnd(ctx context.Context, r cluster.Replica, epoch int32) (cluster.EpochEnd, error)
	LogSize(ctx context.Context, r cluster.Replica) (int64, error)
	Ends(ctx context.Context, b cluster.Broker, replicas []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error)
	LogSizes(ctx context.Context, b cluster.Broker, only ...cluster.Replica) (map[naming.TopicPartition]int64, error)
	LogDirs(ctx context.Context, b cluster.Broker) ([]cluster.LogDir, error)
	DeleteRecords(ctx context.Context, r cluster.Replica, before int64) (int64, error)
	NewProducer(ctx context.Context, r cluster.Replica) (id int64, epoch int16, err error)
	Send(ctx context.Context, r cluster.Replica, batch []byte, after cluster.Sending) cluster.Sending
	MaxBatchBytes(topic string) int
	LogEnds(ctx context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd

	CreateTopic(ctx context.Context, b cluster.Broker, name string, partitions int32, replicas int16, config map[string]string) error
	GrowTopic(ctx context.Context, b cluster.Broker, name string, partitions int32) error
	DeleteTopic(ctx context.Context, b cluster.Broker, name string, id [16]byte) error
	TopicConfig(ctx context.Context, b cluster.Broker, name string) (cluster.TopicConfig, error)
	BrokerConfig(ctx context.Context, b cluster.Broker) (map[string]string, error)
	AlterTopicConfig(ctx context.Context, b cluster.Broker, name string, changes map[string]*string, onlyCheck bool) error

	Groups(ctx context.Context) ([]string, error)
	ListGroups(ctx context.Context) ([]cluster.GroupSummary, error)
	DescribeGroup(ctx context.Context, group string) (cluster.GroupDescription, error)
	Commits(ctx context.Context, groups ...string) (map[string]map[naming.TopicPartition]cluster.Commit, error)
	GroupProtocol(ctx context.Context, group string) (string, error)
	Members(ctx context.Context, group string) (map[naming.TopicPartition]cluster.Member, error)
	CommitOffsets(ctx context.Context, group string, offsets []cluster.GroupOffset) error
	DeleteOffsets(ctx context.Context, group string, partitions []naming.TopicPartition) error
	DeleteGroup(ctx context.Context, group string) error
}
