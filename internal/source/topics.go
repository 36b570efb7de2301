package source

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"klogfs/logstore"
)

// Topics selects topics by names and by patterns of path.Match. Like a consumer's subscription, a pattern leaves out
// Kafka's internal topics, unless it begins with an underscore as they do.
type Topics []string

// Validate returns an error for a malformed pattern.
func (t Topics) Validate() error {
	for _, pattern := range t {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%q is neither a topic nor a pattern such as 'orders-*'", pattern)
		}
	}
	return nil
}

// Has reports whether a topic is selected.
func (t Topics) Has(topic string) bool {
	return slices.ContainsFunc(t, func(pattern string) bool {
		ok, _ := path.Match(pattern, topic) // validated
		return ok && (pattern[0] == '_' || !strings.HasPrefix(topic, "__"))
	})
}

// IsPattern reports whether an element of Topics can stand for several topics.
func IsPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// SortedPartitions returns the keys of a map, sorted by topic and number.
func SortedPartitions[V any](m map[logstore.TopicPartition]V) []logstore.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), func(a, b logstore.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}
