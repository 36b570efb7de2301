package config

import (
	"maps"
	"slices"
	"strings"
)

// Source tells where the value of a topic's key comes from.
type Source string

// The sources of a value. Earlier ones take precedence.
const (
	// SourceTopic means that the value was set for the topic.
	SourceTopic Source = "topic"
	// SourceStore means that the store was opened with the value, for all topics.
	SourceStore Source = "store"
	// SourceDefault means that the value is Kafka's default.
	SourceDefault Source = "default"
)

// Value is the effective value of a key of a topic's configuration.
type Value struct {
	Value  string `json:"value"`
	Source Source `json:"source"`
}

// effective returns the value that applies to a topic.
func (k *topicKey) effective(server Server, topic map[string]string) Value {
	if v, ok := topic[k.topic]; ok {
		return Value{v, SourceTopic}
	}
	if v, ok := server[k.broker]; ok {
		return Value{v, SourceStore}
	}
	return Value{k.def, SourceDefault}
}

// Effective returns the effective value of each key of a topic's configuration. It has the keys for features that
// klogfs lacks only if they are set for the topic.
func Effective(server Server, topic map[string]string) map[string]Value {
	all := make(map[string]Value, len(topicKeys))
	for i := range topicKeys {
		all[topicKeys[i].topic] = topicKeys[i].effective(server, topic)
	}
	for _, k := range InertKeys {
		if value, ok := topic[k.Name]; ok {
			all[k.Name] = Value{value, SourceTopic}
		}
	}
	return all
}

// ValidateTopicChanges checks changes to a topic's configuration. An empty value removes
// the key. It returns ErrInvalidConfig for the first invalid key or value.
func ValidateTopicChanges(changes map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if topicKeyCheck(key) == nil {
			return unknownTopicKey(key)
		}
	}
	return ValidateTopic(WithChanges(nil, changes))
}

// FromCluster returns the configuration for a copy of a cluster's topic. own has the keys that were set for the
// topic, and inherited the values of the others. The result leaves out what klogfs doesn't know, and inherited values
// that are Kafka's defaults.
func FromCluster(own, inherited map[string]string) map[string]string {
	settings := map[string]string{}
	for _, k := range topicKeys {
		value, ok := own[k.topic]
		if !ok {
			value, ok = inherited[k.topic]
			ok = ok && value != k.def
		}
		if value = respell(strings.TrimSpace(value)); ok && k.check(value) == nil { // Kafka keeps TRUE as it was written
			settings[k.topic] = value
		}
	}
	return settings
}

// WithChanges returns the keys that are set for a topic after some changes. An empty value removes its key, and a space
// sets an empty value.
func WithChanges(old, changes map[string]string) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, old)
	for key, value := range changes {
		if value == "" {
			delete(settings, key)
		} else {
			settings[key] = strings.TrimSpace(value)
		}
	}
	return settings
}

// A Preview describes a change of a topic's configuration before it is made.
type Preview struct {
	// Defaults apply to the keys that the topic doesn't set. log.retention.ms is empty if it is unknown.
	Defaults Server
	// Old and New are the keys that are set for the topic before and after the change.
	Old, New map[string]string
	// Waits is set if the topic's retention and compaction wait, as in a copy of a store. EndsWait is set if the change ends that.
	Waits, EndsWait bool
}
