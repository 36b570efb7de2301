package config

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"klogfs/batch"
	"klogfs/logstore/partitioner"
)

// Topic is the configuration of one topic. Each field corresponds to a key of Kafka's topic
// configuration (org.apache.kafka.common.config.TopicConfig). Times are in milliseconds.
type Topic struct {
	// SegmentBytes is segment.bytes: a segment is rolled before it exceeds this size.
	SegmentBytes int64
	// SegmentMs is segment.ms: a segment is rolled before a record whose timestamp is later
	// than that of the segment's first batch by more than this.
	SegmentMs int64
	// SegmentJitterMs is segment.jitter.ms: a segment is rolled earlier by a random time of
	// up to this, so that not all segments are rolled at once.
	SegmentJitterMs int64
	// RetentionMs is retention.ms: a segment is deleted when its newest record is older than
	// this. −1 means no limit.
	RetentionMs int64
	// RetentionBytes is retention.bytes: the oldest segment is deleted if the others have at
	// least this size. −1 means no limit.
	RetentionBytes int64
	// SegmentIndexBytes is segment.index.bytes: a segment is rolled when an index reaches
	// this size.
	SegmentIndexBytes int64
	// IndexIntervalBytes is index.interval.bytes: an index gets an entry after more than this
	// number of bytes in the log.
	IndexIntervalBytes int64
	// MaxMessageBytes is max.message.bytes: the maximum size of a record batch in the log.
	MaxMessageBytes int64
	// FlushMs is flush.ms: the maximum time until an appended record is synced. By default
	// the operating system decides.
	FlushMs int64
	// FlushMessages is flush.messages: the log is synced after this number of records. By
	// default the operating system decides.
	FlushMessages int64
	// HasOwnFlush is set if the topic itself has flush.ms or flush.messages.
	HasOwnFlush bool
	// FileDeleteDelayMs is file.delete.delay.ms: how long the files of a deleted segment stay
	// on disk.
	FileDeleteDelayMs int64
	// Compact and Delete report whether cleanup.policy contains these words. Compact keeps the
	// newest record of each key, Delete deletes old segments.
	Compact, Delete bool
	// DeleteRetentionMs is delete.retention.ms: how long a tombstone is kept after the cleaner
	// first processed it.
	DeleteRetentionMs int64
	// MinCleanableRatio is min.cleanable.dirty.ratio: a log is cleaned if a larger share of it
	// has never been cleaned.
	MinCleanableRatio float64
	// MinCompactionLagMs is min.compaction.lag.ms: younger records are not cleaned.
	MinCompactionLagMs int64
	// MaxCompactionLagMs is max.compaction.lag.ms: a log with older records that have never
	// been cleaned is cleaned regardless of MinCleanableRatio.
	MaxCompactionLagMs int64
	// Compression is the codec for new batches. It is compression.type, or the store's codec
	// if compression.type is producer.
	Compression batch.Codec
	// CompressionLevel is the codec's level, 0 for codecs without levels.
	CompressionLevel int
	// Recompress is set unless compression.type is producer: batches that arrive with another
	// codec are compressed again with Compression.
	Recompress bool
	// Partitioner is that of the store, because a topic has no key for it.
	Partitioner partitioner.Partitioner
	// AwaitsRetention is set while a cluster hasn't answered the request for the configuration. RetentionMs is then an hour.
	AwaitsRetention bool
	// TimestampType is message.timestamp.type.
	TimestampType batch.TimestampType
	// TimestampBeforeMaxMs and TimestampAfterMaxMs are message.timestamp.before.max.ms and
	// message.timestamp.after.max.ms: how far a producer's timestamp may be before or after
	// the time of the append.
	TimestampBeforeMaxMs, TimestampAfterMaxMs int64
	// Preallocate is preallocate: the file of a new segment is created with its full length.
	Preallocate bool
}

// topicKey is one key of Kafka's topic configuration.
type topicKey struct {
	topic  string // name in a topic's configuration
	broker string // name in server.properties, "" if there is none
	def    string // default value
	check  func(string) error
}

// topicKeys are all keys except for InertKeys, with the defaults of Kafka 4
// (org.apache.kafka.storage.internals.log.LogConfig, ServerTopicConfigSynonyms).
var topicKeys = []topicKey{
	{"cleanup.policy", "log.cleanup.policy", "delete", cleanupPolicy},
	{"compression.gzip.level", "compression.gzip.level", "-1", between(-1, 9)},
	{"compression.lz4.level", "compression.lz4.level", "9", between(1, 17)},
	{"compression.type", "compression.type", "producer", oneOf("producer", "uncompressed", "none", "gzip", "snappy", "lz4", "zstd")},
	{"compression.zstd.level", "compression.zstd.level", "3", between(-131072, 22)},
	{"delete.retention.ms", "log.cleaner.delete.retention.ms", "86400000", between(0, math.MaxInt64)},
	{"file.delete.delay.ms", "log.segment.delete.delay.ms", "60000", between(0, math.MaxInt64)},
	{"flush.messages", "log.flush.interval.messages", "9223372036854775807", between(1, math.MaxInt64)},
	{"flush.ms", "log.flush.interval.ms", "9223372036854775807", between(0, math.MaxInt64)},
	{"index.interval.bytes", "log.index.interval.bytes", "4096", between(0, math.MaxInt32)},
	{"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "9223372036854775807", between(1, math.MaxInt64)},
	{"max.message.bytes", "message.max.bytes", "1048588", between(0, math.MaxInt32)},
	{"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", "3600000", between(0, math.MaxInt64)},
	{"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms", "9223372036854775807", between(0, math.MaxInt64)},
	{"message.timestamp.type", "log.message.timestamp.type", "CreateTime", oneOf("CreateTime", "LogAppendTime")},
	{"min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", "0.5", fraction},
	{"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", "0", between(0, math.MaxInt64)},
	{"min.insync.replicas", "min.insync.replicas", "1", between(1, math.MaxInt32)},
	{"preallocate", "log.preallocate", "false", oneOf("true", "false")},
	{"retention.bytes", "log.retention.bytes", "-1", between(-1, math.MaxInt64)},
	{"retention.ms", "log.retention.ms", "604800000", between(-1, math.MaxInt64)},
	{"segment.bytes", "log.segment.bytes", "1073741824", between(14, math.MaxInt32)},
	{"segment.index.bytes", "log.index.size.max.bytes", "10485760", between(12, math.MaxInt32)},
	{"segment.jitter.ms", "log.roll.jitter.ms", "0", between(0, math.MaxInt64)},
	{"segment.ms", "log.roll.ms", "604800000", between(1, math.MaxInt64)},
	{"unclean.leader.election.enable", "unclean.leader.election.enable", "false", oneOf("true", "false")},
}

// ValidateTopic checks the keys and values of a topic's configuration.
// It returns ErrInvalidConfig for the first invalid key or value.
func ValidateTopic(c map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		check := topicKeyCheck(key)
		if check == nil {
			return unknownTopicKey(key)
		}
		if err := check(c[key]); err != nil {
			return Invalidf("%s: %w", key, err)
		}
	}
	return nil
}

// topicKeyCheck returns the function that checks a key's values, or nil if a topic has no such key.
func topicKeyCheck(key string) func(string) error {
	for i := range topicKeys {
		if topicKeys[i].topic == key {
			return topicKeys[i].check
		}
	}
	if inert := FindInertKey(key); inert != nil {
		return inert.Check
	}
	return nil
}

// NewTopic returns the configuration of a topic. Keys missing from topic have the value from
// server, or Kafka's default. All values must have been validated. codec is the codec for new
// batches if compression.type is producer.
func NewTopic(server Server, topic map[string]string, codec batch.Codec) Topic {
	values := make(map[string]string, len(topicKeys))
	for i := range topicKeys {
		values[topicKeys[i].topic] = topicKeys[i].effective(server, topic).Value
	}
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(values[key], 10, 64) // validated
		return n
	}
	c := Topic{
		SegmentBytes:       number("segment.bytes"),
		SegmentMs:          number("segment.ms"),
		SegmentJitterMs:    number("segment.jitter.ms"),
		RetentionMs:        number("retention.ms"),
		RetentionBytes:     number("retention.bytes"),
		SegmentIndexBytes:  number("segment.index.bytes"),
		IndexIntervalBytes: number("index.interval.bytes"),
		MaxMessageBytes:    number("max.message.bytes"),
		FlushMs:            number("flush.ms"),
		FlushMessages:      number("flush.messages"),
		HasOwnFlush:        topic["flush.ms"] != "" || topic["flush.messages"] != "",
		FileDeleteDelayMs:  number("file.delete.delay.ms"),
		Recompress:         values["compression.type"] != "producer",
		Preallocate:        values["preallocate"] == "true",
		Compact:            Compacts(values["cleanup.policy"]),
		Delete:             strings.Contains(values["cleanup.policy"], "delete"),
		DeleteRetentionMs:  number("delete.retention.ms"),
		MinCompactionLagMs: number("min.compaction.lag.ms"),
		MaxCompactionLagMs: number("max.compaction.lag.ms"),

		TimestampBeforeMaxMs: number("message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:  number("message.timestamp.after.max.ms"),
	}
	c.MinCleanableRatio, _ = strconv.ParseFloat(values["min.cleanable.dirty.ratio"], 64) // validated
	if !c.Recompress {
		c.Compression = codec
	} else if named, err := batch.ParseCodec(values["compression.type"]); err == nil {
		c.Compression = named // ParseCodec doesn't know "uncompressed", which is CodecNone
	}
	switch c.Compression {
	case batch.CodecGzip, batch.CodecLZ4, batch.CodecZstd:
		c.CompressionLevel = int(number("compression." + c.Compression.String() + ".level"))
	case batch.CodecNone, batch.CodecSnappy: // they have no levels
	}
	if values["message.timestamp.type"] == batch.LogAppendTime.String() {
		c.TimestampType = batch.LogAppendTime
	}
	return c
}

// between returns a check for an integer in the range from low to high.
func between(low, high int64) func(string) error {
	return func(v string) error {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil {
			return Invalidf("%.100q is not a whole number; write digits without quotes, units or separators", v)
		}
		if n < low || n > high {
			return Invalidf("%d is not within %d to %d", n, low, high)
		}
		return nil
	}
}

// fraction checks for a number from 0 to 1.
func fraction(v string) error {
	f, err := strconv.ParseFloat(v, 64)
	if err != nil || f < 0 || f > 1 || math.IsNaN(f) {
		return Invalidf("%.100q is not a number from 0 to 1", v)
	}
	return nil
}

// positive checks for a number above 0.
func positive(v string) error {
	f, err := strconv.ParseFloat(v, 64)
	if err != nil || !(f > 0) {
		return Invalidf("%.100q is not a number above 0", v)
	}
	return nil
}

// oneOf returns a check for one of the words.
func oneOf(words ...string) func(string) error {
	return func(v string) error {
		if slices.Contains(words, strings.Trim(v, `"'`)) && !slices.Contains(words, v) {
			return Invalidf("%s is in quotes; write it without them", v)
		}
		if !slices.Contains(words, v) {
			return Invalidf("%.100q is not one of %s", v, strings.Join(words, ", "))
		}
		return nil
	}
}

// cleanupPolicy checks cleanup.policy. With an empty list, a topic keeps all its records.
func cleanupPolicy(v string) error {
	if strings.TrimSpace(v) == "" {
		return nil
	}
	return listOf("delete", "compact")(v)
}

// listOf returns a check for a comma-separated list of the words.
func listOf(words ...string) func(string) error {
	one := oneOf(words...)
	return func(v string) error {
		for _, word := range strings.Split(v, ",") {
			if err := one(strings.TrimSpace(word)); err != nil {
				return err
			}
		}
		return nil
	}
}
