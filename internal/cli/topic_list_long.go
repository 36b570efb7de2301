package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/glance"
	"klogfs/internal/source/remote"
	"klogfs/logstore/layout"
)

// measuredTopic is a line of topic list --long --json. What doesn't exist or is unknown is null.
type measuredTopic struct {
	listedTopic
	PartitionCount  int    `json:"partitionCount"`
	Records         *int64 `json:"records"`
	Bytes           *int64 `json:"bytes"`
	NewestTimestamp *int64 `json:"newestTimestamp"`
	// These are set if the figure of a partition is unknown.
	lacksRecords, lacksBytes, lacksNewest bool
}

func topicListLong(c *cli.Context, s source.Source) error {
	names, err := topicsToShow(c, s)
	if err != nil {
		return err
	}
	logs, err := glance.Logs(c.Context, s, names)
	if err != nil {
		return err
	}
	sizes, unsized := partitionSizes(c, s, func(topic string) bool {
		_, isListed := slices.BinarySearch(names, topic)
		return isListed
	})
	times, causes := make([]int64, len(logs)), make([]error, len(logs))
	glance.Each(s, len(logs), func(i int) { times[i], causes[i] = glance.Last(c.Context, logs[i]) })
	if c.Err() != nil {
		return c.Err()
	}
	topics := make([]*measuredTopic, len(names))
	for i, name := range names {
		topics[i] = &measuredTopic{listedTopic: listedTopic{name, coordinator.IsStateTopic(name)}}
	}
	var badSizes, badTimes unknowns
	for i, log := range logs {
		at, _ := slices.BinarySearch(names, log.Topic)
		t := topics[at]
		t.PartitionCount++
		t.addRecords(c, log)
		t.addNewest(times[i], causes[i], &badTimes)
		size, isKnown := sizes[log.TopicPartition]
		if !isKnown || log.Err != nil {
			t.lacksBytes = true
			badSizes.add(cmp.Or(unsized, log.Err, fmt.Errorf("%s doesn't tell that of %s", s.Info().Name, log.TopicPartition)))
		}
		t.Bytes = sum(t.Bytes, size, t.lacksBytes)
	}
	noteOtherBrokers(c, s)
	badSizes.warn(c, "the size is unknown")
	badTimes.warn(c, "the newest record is unknown")
	for _, t := range topics {
		if t.PartitionCount == 0 {
			t.lacksRecords = true
			t.lacksBytes = true
			t.lacksNewest = true
			warn(c, "the topic %q was just deleted", t.Topic)
		}
	}
	return printMeasured(c, topics)
}

// noteOtherBrokers says if the figures may lack partitions: without the metadata log, a broker's disk doesn't tell the highest ones.
func noteOtherBrokers(c *cli.Context, s source.Source) {
	if !isBrokerDisk(s) {
		return
	}
	if _, err := s.Topic(c.Context, layout.MetadataTopic); err != nil {
		note(c, "the figures cover only the partitions in %s: other brokers may have more", s.Info().Name)
	}
}

// sum adds a partition's figure to that of a topic. A part of the sum would mislead.
func sum(total *int64, more int64, isIncomplete bool) *int64 {
	switch {
	case isIncomplete:
		return nil
	case total == nil:
		return &more
	}
	return new(*total + more)
}

// addRecords needs no warning of its own: without the offsets, the newest record is unknown too.
func (t *measuredTopic) addRecords(c *cli.Context, log source.State) {
	start, err := int64(0), log.Err
	if err == nil {
		start, err = log.LogStartOffset(c.Context)
	}
	t.lacksRecords = t.lacksRecords || err != nil
	t.Records = sum(t.Records, max(log.LogEnd-start, 0), t.lacksRecords)
}

func (t *measuredTopic) addNewest(ms int64, cause error, bad *unknowns) {
	switch {
	case errors.Is(cause, layout.ErrNoRecord):
	case cause != nil:
		bad.add(cause)
		t.lacksNewest, t.NewestTimestamp = true, nil
	case !t.lacksNewest && (t.NewestTimestamp == nil || ms > *t.NewestTimestamp):
		t.NewestTimestamp = &ms
	}
}

// partitionSizes returns the bytes of one replica of each partition of some topics. With an error, it returns those that it knows.
func partitionSizes(c *cli.Context, s source.Source, has func(topic string) bool) (map[naming.TopicPartition]int64, error) {
	if live, isCluster := s.(*remote.Store); isCluster {
		return live.LeaderSizes(c.Context, has)
	}
	sizes := map[naming.TopicPartition]int64{}
	if len(s.Info().LogDirs) > 0 {
		logs, err := s.(source.Keeper).LogSizes(has)
		for _, log := range logs {
			sizes[naming.TopicPartition{Topic: log.Topic, Partition: log.Partition}] = log.Bytes
		}
		return sizes, err
	}
	sampled, err := sampleMountedCluster(c, s)
	for tp, p := range sampled {
		if p.Bytes != activity.Unknown {
			sizes[tp] = p.Bytes
		}
	}
	return sizes, err
}

// sampleMountedCluster returns the ends and sizes of all partitions. It returns none for log directories and their mount.
func sampleMountedCluster(c *cli.Context, s source.Source) (map[naming.TopicPartition]activity.Partition, error) {
	if len(s.Info().LogDirs) > 0 {
		return nil, nil
	}
	sample, err := s.Sample(c.Context)
	if err != nil {
		return nil, err
	}
	all := map[naming.TopicPartition]activity.Partition{}
	for _, p := range sample.Partitions {
		all[naming.TopicPartition{Topic: p.Topic, Partition: p.Number}] = p
	}
	return all, nil
}

func printMeasured(c *cli.Context, topics []*measuredTopic) error {
	if c.Bool("json") {
		return printJSONRows(c, topics)
	}
	table := toolTable{columns: []toolColumn{
		{"TOPIC", 15, false},
		{"PARTITIONS", 10, false},
		{"RECORDS", 15, false},
		{"BYTES", 15, false},
		{"NEWEST", 0, false},
	}}
	for _, t := range topics {
		newest := noValue
		if t.NewestTimestamp != nil {
			newest = time.UnixMilli(*t.NewestTimestamp).UTC().Format(time.RFC3339)
		}
		table.add(t.Topic, fmt.Sprint(t.PartitionCount), orUnknown(valueCell(t.Records), t.lacksRecords),
			orUnknown(valueCell(t.Bytes), t.lacksBytes), orUnknown(newest, t.lacksNewest))
	}
	return table.print(c.App.Writer)
}
