package replay

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strconv"
	"strings"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/cleanup"
	"klogfs/logstore/config"
)

// Keys of a topic's configuration.
const (
	policyKey          = "cleanup.policy"
	minLagKey          = "min.compaction.lag.ms"
	maxLagKey          = "max.compaction.lag.ms"
	retentionTimeKey   = "retention.ms"
	retentionSizeKey   = "retention.bytes"
	deleteRetentionKey = "delete.retention.ms"
	maxBatchKey        = "max.message.bytes"
	segmentSizeKey     = "segment.bytes"
	minInSyncKey       = "min.insync.replicas"
	timestampTypeKey   = "message.timestamp.type"
	// Kafka 3.6 has replaced the last of these by the first two.
	beforeKey     = "message.timestamp.before.max.ms"
	afterKey      = "message.timestamp.after.max.ms"
	differenceKey = "message.timestamp.difference.max.ms"
)

// anyTime is longer than the age of any record. klogfs serve knows a restore by that value.
const anyTime = cleanup.AnyTime

// defaultMaxBatch is Kafka's default for maxBatchKey.
const defaultMaxBatch = 1<<20 + batch.LogOverhead

// topicConfig is some keys of a topic's configuration.
type topicConfig map[string]string

// changes is a change of some keys. Nil removes a key.
type changes = map[string]*string

// effectiveConfig returns all keys that apply to a topic.
func effectiveConfig(c cluster.TopicConfig) topicConfig { return topicConfig(c.Inherited).with(c.Own) }

// with returns the keys of both. Those of other take precedence.
func (c topicConfig) with(other topicConfig) topicConfig {
	both := topicConfig{}
	maps.Copy(both, c)
	maps.Copy(both, other)
	return both
}

func (c topicConfig) number(key string, otherwise int64) int64 {
	if n, err := strconv.ParseInt(strings.TrimSpace(c[key]), 10, 64); err == nil {
		return n
	}
	return otherwise
}

// has reports whether a key is set. An empty cleanup.policy is not the default one.
func (c topicConfig) has(key string) bool {
	_, set := c[key]
	return set
}

func (c topicConfig) compacts() bool { return config.Compacts(c[policyKey]) }

func (c topicConfig) deletes() bool {
	policy, ok := c[policyKey]
	return !ok || strings.Contains(policy, "delete")
}

func (c topicConfig) hasPolicyOf(other topicConfig) bool {
	return c.compacts() == other.compacts() && c.deletes() == other.deletes()
}

// readConfigs returns the configurations of some topics. They have an error only if the cluster can't describe any.
func (r *replay) readConfigs(ctx context.Context, names []string) (map[string]cluster.TopicConfig, error) {
	configs := map[string]cluster.TopicConfig{}
	return configs, r.withMetadata(ctx, func(_ cluster.Metadata, b cluster.Broker) error {
		return r.readConfigsOf(ctx, b, names, configs)
	})
}

// readConfigsOf is one attempt of readConfigs.
func (r *replay) readConfigsOf(ctx context.Context, b cluster.Broker, names []string, configs map[string]cluster.TopicConfig) error {
	var failed error
	err := r.Cluster.TopicConfigsOf(ctx, b, names, func(name string, c cluster.TopicConfig) {
		configs[name] = cluster.TopicConfig{Own: c.Own, Inherited: c.Inherited, Err: c.Err}
		if !errors.Is(c.Err, cluster.ErrUnsupported) {
			failed = cmp.Or(failed, c.Err)
		}
	})
	return cmp.Or(err, failed)
}
