package status

import (
	"path"
	"slices"

	"klogfs/internal/kafka/naming"
)

// Selection chooses topics by patterns of path.Match. The zero value has all topics.
type Selection struct {
	Include []string `json:"topics,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
}

// Has reports whether a topic is selected.
func (s Selection) Has(topic string) bool {
	return (len(s.Include) == 0 || matches(topic, s.Include)) && !matches(topic, s.Exclude)
}

func matches(topic string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, topic) // the command has validated it
		return ok
	})
}

// Follows reports whether the last run has kept a topic of the copy up to date, or has tried to. Other topics stay as an
// earlier run has left them, and UpToDate says nothing about them.
func (s *Status) Follows(topic string) bool {
	if topic == naming.GroupsTopic {
		return true // it is either copied or polled
	}
	if s.Selection != nil {
		return s.Selection.Has(topic)
	}
	_, ok := s.Partitions[naming.TopicPartition{Topic: topic}.String()]
	return ok
}
