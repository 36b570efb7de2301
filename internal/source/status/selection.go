package status

import (
	"path"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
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

// Only returns a status that names no other topics than some. The counters since the start are still those of the whole mirror.
func (s *Status) Only(has func(topic string) bool) *Status {
	isHidden := func(name string) bool {
		tp, err := layout.ParseTopicPartition(name)
		return err != nil || !has(tp.Topic)
	}
	only := &Status{Summary: s.Summary, Partitions: map[string]Partition{}}
	only.Selection = nil
	only.Lag = Lag{}
	for name, p := range s.Partitions {
		if !isHidden(name) {
			only.Partitions[name] = p
			only.Lag = Lag{Records: only.Records + p.Records, Bytes: only.Bytes + p.Bytes, Seconds: max(only.Seconds, p.Seconds)}
		}
	}
	only.TombstonesInDoubt = slices.DeleteFunc(slices.Clone(s.TombstonesInDoubt), isHidden)
	only.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(c Change) bool { return c.Topic != "" && !has(c.Topic) })
	if len(s.Problems) > 0 { // their texts may name any topic
		only.Problems = []string{"the mirror has problems, perhaps with other topics: run klogfs check on it"}
	}
	return only
}
