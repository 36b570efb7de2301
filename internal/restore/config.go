package restore

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// foreignKeys are the prefixes of keys that must not reach the new cluster: they are for tiered storage, name brokers of
// the old cluster, or are unknown to Apache Kafka 4, which would then refuse to change the topic.
var foreignKeys = []string{
	"remote.", "local.retention.", "leader.replication.throttled.", "follower.replication.throttled.", "confluent.",
	"message.format.version", "message.downconversion.enable", "message.timestamp.difference.max.ms",
}

// retentionKeys are set to −1 in restored topics. Otherwise a broker would delete old records a few minutes after its start.
var retentionKeys = []string{"retention.bytes", "retention.ms"}

// adaptConfigs changes what Kafka 4 doesn't accept in the configurations of the topics.
func (b *backup) adaptConfigs() {
	changed := map[string][]string{}
	for name, t := range b.topics {
		config := map[string]string{}
		for key, value := range t.config {
			adapted, ok := adapt(key, value)
			if !ok {
				changed["leaving out "+key] = append(changed["leaving out "+key], name)
				continue
			}
			if config[key] = adapted; adapted != value {
				changed["setting "+key+" to "+adapted] = append(changed["setting "+key+" to "+adapted], name)
			}
		}
		if t.config = config; isInternal(name) && config["cleanup.policy"] == "" {
			config["cleanup.policy"] = "compact" // so that retention deletes no state
		}
	}
	for _, change := range slices.Sorted(maps.Keys(changed)) {
		warnOf(b.warn, changed[change], change+" for the new cluster in %s")
	}
}

// adapt returns the value of a key for Kafka 4, or false if the key must be left out.
func adapt(key, value string) (string, bool) {
	const leastSegment = 1 << 20
	switch n, _ := strconv.Atoi(value); {
	case key == "segment.bytes" && n < leastSegment:
		return strconv.Itoa(leastSegment), true
	case key == "compression.type" && value == "none":
		return "uncompressed", true
	case key == "compression.gzip.level" && n == 0:
		return "1", true
	}
	return value, !slices.ContainsFunc(foreignKeys, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func (t *topic) compacted() bool { return strings.Contains(t.config["cleanup.policy"], "compact") }

// hasRetention reports whether a broker may delete old segments of the topic.
func (t *topic) hasRetention() bool {
	policy, ok := t.config["cleanup.policy"]
	return !isInternal(t.name) && (!ok || strings.Contains(policy, "delete"))
}

// firstConfig returns the configuration with which the topic is restored.
func (t *topic) firstConfig() map[string]string {
	config := maps.Clone(t.config)
	for _, key := range retentionKeys {
		if t.hasRetention() {
			config[key] = "-1"
		}
	}
	return config
}
