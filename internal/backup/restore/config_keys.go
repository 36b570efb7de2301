package restore

import (
	"slices"
	"strconv"
	"strings"

	"klogfs/logstore/config"
)

// topicKeys are the keys of a topic in Kafka 4.4, except for those of tiered storage and those that name brokers of
// the old cluster. With any other key, Kafka would refuse to create or change the topic.
var topicKeys = []string{
	"cleanup.policy", "compression.gzip.level", "compression.lz4.level", "compression.type", "compression.zstd.level",
	"delete.retention.ms", "errors.deadletterqueue.group.enable", "file.delete.delay.ms", "flush.messages", "flush.ms",
	"index.interval.bytes", "internal.segment.bytes", "max.compaction.lag.ms", "max.decompressed.message.bytes",
	"max.message.bytes", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "message.timestamp.type",
	"min.cleanable.dirty.ratio", "min.compaction.lag.ms", "min.insync.replicas", "preallocate", "retention.bytes",
	"retention.ms", "segment.bytes", "segment.index.bytes", "segment.jitter.ms", "segment.ms", "unclean.leader.election.enable",
}

// groupKeys are the keys of a group in Kafka 4.4.
var groupKeys = []string{
	"consumer.assignment.interval.ms", "consumer.assignor.offload.enable", "consumer.heartbeat.interval.ms",
	"consumer.session.timeout.ms", "errors.deadletterqueue.copy.record.enable", "errors.deadletterqueue.topic.name",
	"share.assignment.interval.ms", "share.assignor.offload.enable", "share.auto.offset.reset", "share.delivery.count.limit",
	"share.heartbeat.interval.ms", "share.isolation.level", "share.partition.max.record.locks", "share.record.lock.duration.ms",
	"share.renew.acknowledge.enable", "share.session.timeout.ms", "streams.acceptable.recovery.lag",
	"streams.assignment.interval.ms", "streams.assignor.name", "streams.assignor.offload.enable", "streams.heartbeat.interval.ms",
	"streams.initial.rebalance.delay.ms", "streams.num.standby.replicas", "streams.num.warmup.replicas",
	"streams.rack.aware.assignment.tags", "streams.session.timeout.ms", "streams.task.offset.interval.ms",
}

// adaptForGroup is like adaptForTopic.
func adaptForGroup(key, value string) (string, bool) { return value, slices.Contains(groupKeys, key) }

// adaptForTopic returns the value of a key for Kafka 4, or false if the key must be left out.
func adaptForTopic(key, value string) (string, bool) {
	const leastSegment, leastIndex = 1 << 20, 4
	switch n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); {
	case !slices.Contains(topicKeys, key):
		return "", false
	case key == "segment.bytes" && n < leastSegment:
		return strconv.Itoa(leastSegment), true
	case key == "compression.type" && value == "none":
		return "uncompressed", true
	case key == "compression.gzip.level" && n == 0:
		return "1", true
	case slices.Contains(retentionKeys, key) && n < -1:
		return "-1", true
	// Kafka accepts these, but a store of klogfs doesn't.
	case key == "segment.index.bytes" && n >= leastIndex && n == int64(int32(n)):
		return value, true
	case key == "internal.segment.bytes", key == "max.decompressed.message.bytes":
		return value, err == nil
	case key == "errors.deadletterqueue.group.enable":
		return value, true
	}
	// Other servers have other values, such as −1 for "never". A broker can't open a log with those.
	_, valid := config.FromCluster(map[string]string{key: value}, nil)[key]
	return value, valid
}
