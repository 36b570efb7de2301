package config

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"
)

// Server holds values by key of Kafka's server.properties. A store accepts the keys for
// topic defaults (ServerTopicConfigSynonyms) and the keys below, for the store itself.
type Server map[string]string

// The store's own keys.
const (
	NumPartitions        = "num.partitions"
	FlushCheckpoint      = "log.flush.offset.checkpoint.interval.ms"
	RetentionCheck       = "log.retention.check.interval.ms"
	CleanerEnable        = "log.cleaner.enable"
	CleanerThreads       = "log.cleaner.threads"
	CleanerDedupeBuffer  = "log.cleaner.dedupe.buffer.size"
	CleanerLoadFactor    = "log.cleaner.io.buffer.load.factor"
	CleanerIORate        = "log.cleaner.io.max.bytes.per.second"
	CleanerBackoff       = "log.cleaner.backoff.ms"
	ProducerIDExpiration = "producer.id.expiration.ms"
	ProducerIDCheck      = "producer.id.expiration.check.interval.ms"
	OffsetsPartitions    = "offsets.topic.num.partitions"
	OffsetsSegmentBytes  = "offsets.topic.segment.bytes"

	AutoCreateTopics          = "auto.create.topics.enable"
	TransactionMaxTimeout     = "transaction.max.timeout.ms"
	TransactionalIDExpiration = "transactional.id.expiration.ms"
	TransactionsPartitions    = "transaction.state.log.num.partitions"
	TransactionsSegmentBytes  = "transaction.state.log.segment.bytes"
)

// storeKeys are the store's own keys with Kafka's defaults
// (org.apache.kafka.server.config, CleanerConfig, GroupCoordinatorConfig).
var storeKeys = map[string]struct {
	def   string
	check func(string) error
}{
	NumPartitions:        {"1", between(1, math.MaxInt32)},
	FlushCheckpoint:      {"60000", between(0, math.MaxInt32)},
	RetentionCheck:       {"300000", between(1, math.MaxInt64)},
	CleanerEnable:        {"true", oneOf("true", "false")},
	CleanerThreads:       {"1", between(0, math.MaxInt32)},
	CleanerDedupeBuffer:  {"134217728", between(0, math.MaxInt64)},
	CleanerLoadFactor:    {"0.9", fraction},
	CleanerIORate:        {"1.7976931348623157E308", positive},
	CleanerBackoff:       {"15000", between(0, math.MaxInt64)},
	ProducerIDExpiration: {"86400000", between(1, math.MaxInt32)},
	ProducerIDCheck:      {"600000", between(1, math.MaxInt32)},
	OffsetsPartitions:    {"50", between(1, math.MaxInt32)},
	OffsetsSegmentBytes:  {"104857600", between(1, math.MaxInt32)},

	AutoCreateTopics:          {"true", oneOf("true", "false")},
	TransactionMaxTimeout:     {"900000", between(1, math.MaxInt32)},
	TransactionalIDExpiration: {"604800000", between(1, math.MaxInt32)},
	TransactionsPartitions:    {"50", between(1, math.MaxInt32)},
	TransactionsSegmentBytes:  {"104857600", between(1, math.MaxInt32)},

	OffsetsRetentionCheck:     {"600000", between(1, math.MaxInt64)},
	GroupMinSessionTimeout:    {"6000", between(0, math.MaxInt32)},
	GroupMaxSessionTimeout:    {"1800000", between(1, math.MaxInt32)},
	ConsumerSessionTimeout:    {"45000", between(1, math.MaxInt32)},
	ConsumerHeartbeatInterval: {"5000", between(1, math.MaxInt32)},
	ConsumerAssignors:         {"uniform,range", listOf("uniform", "range")},
}

// coarseKeys are older keys for some topic defaults, in minutes or hours. The key in
// milliseconds takes precedence, then minutes, then hours.
var coarseKeys = []struct {
	broker, ms string
	unit       int64
	check      func(string) error
}{
	{"log.retention.minutes", "log.retention.ms", 60_000, notZero(between(-1, math.MaxInt32))},
	{"log.retention.hours", "log.retention.ms", 3_600_000, notZero(between(-1, math.MaxInt32))},
	{"log.roll.hours", "log.roll.ms", 3_600_000, between(1, math.MaxInt32)},
	{"log.roll.jitter.hours", "log.roll.jitter.ms", 3_600_000, between(0, math.MaxInt32)},
}

// notZero returns a check that also rejects 0, which would delete all records at once
// (AbstractKafkaConfig.logRetentionTimeMillis).
func notZero(check func(string) error) func(string) error {
	return func(v string) error {
		if n, err := strconv.ParseInt(v, 10, 64); err == nil && n == 0 {
			return Invalidf("0 is neither -1, for unlimited, nor 1 or more")
		}
		return check(v)
	}
}

// InMilliseconds returns the configuration with the keys for minutes and hours converted to
// the keys for milliseconds, unless these are set.
func (c Server) InMilliseconds() Server {
	fine := maps.Clone(c)
	for _, k := range coarseKeys {
		n, err := strconv.ParseInt(c[k.broker], 10, 64)
		if _, ok := fine[k.ms]; ok || err != nil {
			continue // set in a smaller unit, or not set
		}
		if n > 0 {
			n *= k.unit
		}
		fine[k.ms] = strconv.FormatInt(n, 10)
	}
	return fine
}

// ValidateServer checks the keys and values of a store's configuration.
// It returns ErrInvalidConfig for the first invalid key or value.
func ValidateServer(c Server) error {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		check := serverKeyCheck(key)
		if check == nil {
			return unknownServerKey(key)
		}
		if err := check(c[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return checkGroupTimes(c)
}

// checkGroupTimes returns an error for timeouts with which no member could stay in a group.
func checkGroupTimes(c Server) error {
	least := c.Number(GroupMinSessionTimeout)
	if least > c.Number(GroupMaxSessionTimeout) {
		return Invalidf("%s is below %s, which is %d", GroupMaxSessionTimeout, GroupMinSessionTimeout, least)
	}
	interval := c.Number(ConsumerHeartbeatInterval)
	if interval >= c.Number(ConsumerSessionTimeout) {
		return Invalidf("%s must be above %s, which is %d", ConsumerSessionTimeout, ConsumerHeartbeatInterval, interval)
	}
	return nil
}

// ServerKeyFor returns the key of server.properties with the default for a topic's key, or "".
func ServerKeyFor(topicKey string) string {
	for _, k := range topicKeys {
		if k.topic == topicKey {
			return k.broker
		}
	}
	return ""
}

func unknownServerKey(key string) error {
	if broker := ServerKeyFor(key); broker != "" {
		return Invalidf("%s is set for each topic; the default for all topics is %s", key, broker)
	}
	known := ServerKeys()
	if !IsUnread(key) {
		known = append(known, UnreadKeys()...)
	}
	return Invalidf("%.100s is not a key of the server configuration that klogfs takes%s", key, suggestion(key, known))
}

// IsServerKey reports whether a store accepts a key of Kafka's server.properties.
func IsServerKey(key string) bool { return serverKeyCheck(key) != nil }

// ServerKeys returns the keys of Kafka's server.properties that a store accepts, sorted.
func ServerKeys() []string {
	keys := slices.Collect(maps.Keys(storeKeys))
	for _, k := range coarseKeys {
		keys = append(keys, k.broker)
	}
	for _, k := range topicKeys {
		if k.broker != "" {
			keys = append(keys, k.broker)
		}
	}
	slices.Sort(keys)
	return keys
}

// serverKeyCheck returns the function that checks a key's values, or nil if a store doesn't
// accept the key.
func serverKeyCheck(key string) func(string) error {
	if k, ok := storeKeys[key]; ok {
		return k.check
	}
	for _, k := range coarseKeys {
		if k.broker == key {
			return k.check
		}
	}
	for _, k := range topicKeys {
		if k.broker == key {
			return k.check
		}
	}
	return nil
}

// Get returns the value of one of the store's own keys, or its default.
func (c Server) Get(key string) string {
	if v, ok := c[key]; ok {
		return v
	}
	return storeKeys[key].def
}

// Number returns the value of one of the store's own keys as an integer. It must have been
// validated.
func (c Server) Number(key string) int64 {
	n, _ := strconv.ParseInt(c.Get(key), 10, 64)
	return n
}

// Duration returns the value of one of the store's own keys in milliseconds as a duration. It
// must have been validated.
func (c Server) Duration(key string) time.Duration { return Milliseconds(c.Number(key)) }
