package search

import (
	"fmt"
	"path"
	"slices"
	"strings"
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

// An UnknownTopicError is returned if a name or a pattern selects no partition.
type UnknownTopicError struct{ Name string }

// Error returns a message with the name.
func (e *UnknownTopicError) Error() string {
	if IsPattern(e.Name) {
		return fmt.Sprintf("no topic matches %q", e.Name)
	}
	return fmt.Sprintf("topic %q does not exist", e.Name)
}

// checkFound returns an *UnknownTopicError if a name or a pattern selects none of some partitions.
func (t Topics) checkFound(parts []Partition) error {
	for i, name := range t {
		if !slices.ContainsFunc(parts, func(p Partition) bool { return t[i : i+1].Has(p.Topic) }) {
			return &UnknownTopicError{name}
		}
	}
	return nil
}
