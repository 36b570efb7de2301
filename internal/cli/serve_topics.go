package cli

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

const topicExample = "orders:3:cleanup.policy=compact:segment.ms=60000"

// wantedTopic is a value of --topic. Without a number, partitions is 0.
type wantedTopic struct {
	name       string
	partitions int32
	// config has the settings that the user has given. defaults has others, only for a new topic.
	config, defaults map[string]string
}

// forSchemas returns the topic as a registry creates it. Retention would delete the schemas, and a registry reads one partition.
func (t wantedTopic) forSchemas() wantedTopic {
	t.partitions = max(t.partitions, 1)
	t.defaults = map[string]string{"cleanup.policy": "compact"}
	return t
}

func wantedTopics(c *cli.Context) ([]wantedTopic, error) {
	if c.Bool("read-only") {
		return nil, refuseFlags(c, "writes to the store: don't use it with --read-only", "topic")
	}
	var topics []wantedTopic
	seen := map[string]wantedTopic{}
	for _, value := range c.StringSlice("topic") {
		topic, err := parseWantedTopic(strings.TrimSpace(value))
		if err != nil {
			return nil, err
		}
		if topic.name == c.String("schemas-topic") {
			topic = topic.forSchemas()
		}
		if earlier, repeated := seen[topic.name]; !repeated {
			topics = append(topics, topic)
		} else if earlier.partitions != topic.partitions {
			return nil, usage("--topic %s is given twice, with different numbers of partitions", topic.name)
		} else if !maps.Equal(earlier.config, topic.config) {
			return nil, usage("--topic %s is given twice, with different settings: give all in one, as in %s", topic.name, topicExample)
		}
		seen[topic.name] = topic
	}
	return topics, nil
}

func parseWantedTopic(value string) (wantedTopic, error) {
	const mostPartitions = 10_000 // as for a client's request
	head, settings, err := cutSettings(value)
	if err != nil {
		return wantedTopic{}, usage("--topic %q: %v", value, err)
	}
	name, digits, hasNumber := strings.Cut(head, ":")
	if err := layout.ValidateNewTopic(name); err != nil {
		return wantedTopic{}, usage("--topic %q: %v", value, err)
	}
	if coordinator.IsStateTopic(name) {
		return wantedTopic{}, usage("--topic %s: only klogfs itself creates this internal topic", name)
	}
	if !hasNumber {
		return wantedTopic{name: name, config: settings}, nil
	}
	partitions, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || partitions < 1 || partitions > mostPartitions {
		return wantedTopic{}, usage("--topic %q is not NAME[:PARTITIONS][:KEY=VALUE]... with 1 to %d partitions, such as %s",
			value, mostPartitions, topicExample)
	}
	return wantedTopic{name: name, partitions: int32(partitions), config: settings}, nil
}

// createWanted creates the topics that a store lacks. It creates none if an existing one differs.
func createWanted(stored source.Stored, topics []wantedTopic) error {
	if len(topics) == 0 {
		return nil
	}
	if stored.Writer() == nil {
		return usage("--topic needs a store: klogfs only reads a broker's directory or a mirror")
	}
	existing := stored.Catalog(true).ByName
	for _, want := range topics {
		if err := want.checkExisting(stored, existing[want.name]); err != nil {
			return err
		}
	}
	for _, want := range topics {
		if existing[want.name] != nil {
			continue
		}
		settings := map[string]string{}
		maps.Copy(settings, want.defaults)
		maps.Copy(settings, want.config)
		if err := stored.Writer().CreateTopic(want.name, want.partitions, settings); err != nil {
			return fmt.Errorf("--topic %s: %w", want.name, err)
		}
	}
	return nil
}

// checkExisting returns an error if the store's topic differs. has is nil if the store lacks the topic.
// More partitions would move keys, so they are not added in passing.
func (t wantedTopic) checkExisting(stored source.Stored, has *source.StoredTopic) error {
	if has == nil {
		return nil
	}
	if t.partitions != 0 && int(t.partitions) != len(has.Logs) {
		return fmt.Errorf("--topic %s:%d: the topic exists with %s: leave out the number, or change the topic first",
			t.name, t.partitions, usertext.Count(len(has.Logs), "partition", "partitions"))
	}
	return t.checkSettings(stored.TopicConfig(has))
}
