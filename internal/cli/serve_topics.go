package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// wantedTopic is a value of --topic. Without a number, partitions is 0.
type wantedTopic struct {
	name       string
	partitions int32
	config     map[string]string
}

// forSchemas returns the topic as a registry creates it. Retention would delete the schemas, and a registry reads one partition.
func (t wantedTopic) forSchemas() wantedTopic {
	t.partitions = max(t.partitions, 1)
	t.config = map[string]string{"cleanup.policy": "compact"}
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
		}
		seen[topic.name] = topic
	}
	return topics, nil
}

func parseWantedTopic(value string) (wantedTopic, error) {
	const mostPartitions = 10_000 // as for a client's request
	name, digits, hasNumber := strings.Cut(value, ":")
	if err := layout.ValidateNewTopic(name); err != nil {
		return wantedTopic{}, usage("--topic %q: %v", value, err)
	}
	if coordinator.IsStateTopic(name) {
		return wantedTopic{}, usage("--topic %s: only klogfs itself creates this internal topic", name)
	}
	if !hasNumber {
		return wantedTopic{name: name}, nil
	}
	partitions, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || partitions < 1 || partitions > mostPartitions {
		return wantedTopic{}, usage("--topic %q is not NAME[:PARTITIONS] with 1 to %d partitions, such as orders:3", value, mostPartitions)
	}
	return wantedTopic{name: name, partitions: int32(partitions)}, nil
}

// createWanted creates the topics that a store lacks. It creates none if an existing one has another number of partitions.
// More partitions would move keys, so that is not done in passing.
func createWanted(stored source.Stored, topics []wantedTopic) error {
	if len(topics) == 0 {
		return nil
	}
	if stored.Writer() == nil {
		return usage("--topic needs a store: klogfs only reads a broker's directory or a mirror")
	}
	existing := stored.Catalog(true).ByName
	for _, want := range topics {
		if has := existing[want.name]; has != nil && want.partitions != 0 && int(want.partitions) != len(has.Logs) {
			return fmt.Errorf("--topic %s:%d: the topic exists with %s: leave out the number, or change the topic first",
				want.name, want.partitions, usertext.Count(len(has.Logs), "partition", "partitions"))
		}
	}
	for _, want := range topics {
		if existing[want.name] != nil {
			continue
		}
		if err := stored.Writer().CreateTopic(want.name, want.partitions, want.config); err != nil {
			return fmt.Errorf("--topic %s: %w", want.name, err)
		}
	}
	return nil
}
