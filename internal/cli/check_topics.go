package cli

import (
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/backup"
	"klogfs/internal/source"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// checkedTopics applies --topic to the check of the files. Without patterns, it selects all topics.
type checkedTopics struct {
	patterns source.Topics
	// found has the checked topics that have a log or a finding, and partitions counts those logs.
	found      map[string]bool
	partitions int
}

func newCheckedTopics(patterns source.Topics) *checkedTopics {
	return &checkedTopics{patterns: patterns, found: map[string]bool{}}
}

// has reports whether a topic is checked. A restore of the selected topics also needs those that describe them.
func (t *checkedTopics) has(topic string) bool {
	return len(t.patterns) == 0 || t.patterns.Has(topic) || backup.DescribesOthers(topic)
}

// admit reports whether a finding counts. One about a whole log directory always does.
func (t *checkedTopics) admit(f *check.Finding) bool {
	tp, err := layout.ParseTopicPartition(f.TopicPartition)
	return err != nil || t.add(tp.Topic)
}

// addLogs counts the checked logs.
func (t *checkedTopics) addLogs(logs []*partition.Log) {
	for _, log := range logs {
		if t.add(log.TopicPartition().Topic) {
			t.partitions++
		}
	}
}

// add notes a topic if it is checked, and reports whether it is.
func (t *checkedTopics) add(topic string) bool {
	if !t.has(topic) {
		return false
	}
	t.found[topic] = true
	return true
}

// requireMatches returns an error if a name or a pattern has selected nothing. Success would say that such a topic is intact.
func (t *checkedTopics) requireMatches() error {
	unmatched := slices.DeleteFunc(slices.Clone(t.patterns), func(pattern string) bool {
		for topic := range t.found {
			if (source.Topics{pattern}).Has(topic) {
				return true
			}
		}
		return false
	})
	if len(unmatched) > 0 {
		return fmt.Errorf("no topic matches --topic %s: klogfs topic list shows the topics", strings.Join(unmatched, ", "))
	}
	return nil
}

// scope returns the words that tell which topics were checked, before a space. It returns "" for all.
func (t *checkedTopics) scope() string {
	if len(t.patterns) == 0 {
		return ""
	}
	return "only the topics that match " + strings.Join(t.patterns, ", ") + ", and any logs of groups and metadata, with "
}
