package config

import "strings"

// Get returns the value of a key as it is written in a properties file, or "" for an unknown key. It is the value
// that NewTopic found, also if a field was changed later.
//
// Deprecated: use the fields of [Topic], or [Effective].
func (c Topic) Get(key string) string {
	for i, value := range strings.SplitN(c.values, valueSeparator, len(topicKeys)) {
		if topicKeys[i].topic == key {
			return value
		}
	}
	return ""
}
