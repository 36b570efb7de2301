package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// A topicChoice is a topic that --topic of groups or delete-records names.
type topicChoice struct {
	topic string
	// partitions is nil for all.
	partitions []int32
}

// matches reports whether a partition is chosen, if the topic is taken as a pattern.
func (t topicChoice) matches(tp naming.TopicPartition) bool {
	return source.Topics{t.topic}.Has(tp.Topic) && (t.partitions == nil || slices.Contains(t.partitions, tp.Partition))
}

// topicChoices parses each --topic, which is TOPIC[,TOPIC...] or TOPIC:PARTITIONS.
func topicChoices(c *cli.Context) (choices []topicChoice, err error) {
	for _, value := range givenNames(c, "topic") {
		list, numbers, hasNumbers := strings.Cut(value, ":")
		var partitions []int32
		switch {
		case hasNumbers && strings.Contains(list, ","): // the partitions could be those of the last topic, or of all
			return nil, usage("--topic %q has several topics and partitions: give a --topic for each topic", value)
		case hasNumbers:
			partitions, err = parsePartitions(numbers)
		}
		if err != nil {
			return nil, err
		}
		for topic := range strings.SplitSeq(list, ",") {
			choices = append(choices, topicChoice{topic, partitions})
		}
	}
	return choices, nil
}

func parsePartitions(list string) ([]int32, error) {
	var numbers []int32
	for _, s := range strings.Split(list, ",") {
		n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 32)
		if err != nil || n < 0 {
			return nil, usage("--topic: %q is not a partition number", s)
		}
		numbers = append(numbers, int32(n))
	}
	return numbers, nil
}

// namedPartitions returns the partitions that --topic names, each once. It takes no patterns.
func namedPartitions(c *cli.Context, s source.Source) ([]naming.TopicPartition, error) {
	choices, err := topicChoices(c)
	if err != nil {
		return nil, err
	}
	all := map[naming.TopicPartition]bool{}
	for _, choice := range choices {
		t, err := s.Topic(c.Context, choice.topic)
		if err != nil {
			return nil, explainTopic(c, s, choice.topic, err)
		}
		numbers := choice.partitions
		if numbers == nil {
			numbers = slices.Concat(t.Partitions, t.Missing)
		}
		for _, number := range numbers {
			all[naming.TopicPartition{Topic: choice.topic, Partition: number}] = true
		}
	}
	return source.SortedPartitions(all), nil
}
