package restore

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
)

// retentionKeys are set to −1 in restored topics. Otherwise a broker would delete old records a few minutes after its start.
var retentionKeys = []string{"retention.bytes", "retention.ms"}

// adaptConfigs changes what Kafka 4 doesn't accept in the configurations of the topics and groups.
func (b *input) adaptConfigs() {
	changed := changes{}
	for name, t := range b.topics {
		t.tiered = t.tiered || t.isTiered()
		if t.config = changed.adapt(name, t.config, adaptForTopic); isInternal(name) && t.config["cleanup.policy"] == "" {
			t.config["cleanup.policy"] = "compact" // so that retention deletes no state
		}
		changed.alignLags(name, t.config)
	}
	if b.onlyTopics {
		for change, names := range changed {
			for _, name := range names {
				b.topics[name].adapted = append(b.topics[name].adapted, change)
			}
		}
		return
	}
	for name, config := range b.cluster.GroupConfigs {
		b.cluster.GroupConfigs[name] = changed.adapt("group "+name, config, adaptForGroup)
	}
	for _, change := range slices.Sorted(maps.Keys(changed)) {
		b.warn(change + " for the new cluster in " + usertext.Summary(changed[change]))
	}
}

// changes has the names of topics and groups by what was changed in their configurations.
type changes map[string][]string

// adapt returns a configuration with the values that a function returns, and records the differences.
func (c changes) adapt(name string, config map[string]string, adapt func(key, value string) (string, bool)) map[string]string {
	adapted := map[string]string{}
	for key, old := range config {
		value, ok := adapt(key, old)
		if !ok {
			c["leaving out "+key] = append(c["leaving out "+key], name)
		} else if adapted[key] = value; value != old {
			c["setting "+key+" to "+value] = append(c["setting "+key+" to "+value], name)
		}
	}
	return adapted
}

// alignLags raises the longest delay of compaction to the shortest one. A store takes a lower one, but Kafka doesn't.
func (c changes) alignLags(name string, config map[string]string) {
	const minKey, maxKey = "min.compaction.lag.ms", "max.compaction.lag.ms"
	least, _ := strconv.ParseInt(config[minKey], 10, 64) // the default is 0
	most, err := strconv.ParseInt(config[maxKey], 10, 64)
	if err != nil || least <= most {
		return
	}
	config[maxKey] = config[minKey]
	change := "setting " + maxKey + " to " + config[maxKey]
	c[change] = append(c[change], name)
}

func (t *topic) compacted() bool { return config.Compacts(t.config["cleanup.policy"]) }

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
