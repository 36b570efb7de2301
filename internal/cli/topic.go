package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

func topicCommand() *cli.Command {
	return &cli.Command{
		Name:      "topic",
		Usage:     "create, list, describe, alter and delete topics",
		UsageText: "klogfs topic create|list|describe|alter|delete [command options] " + sourceArgument,
		Description: `  klogfs topic create /mnt/log --topic orders --partitions 3
  klogfs topic alter /mnt/log --topic orders --config retention.ms=3600000
  klogfs topic describe /mnt/log --topic orders --all
  klogfs topic create kafka://broker:9092 --topic orders --replication-factor 3`,
		OnUsageError: usageError,
		Subcommands: []*cli.Command{
			topicSub("create", "create a topic", topicCreate,
				&cli.IntFlag{Name: "partitions", DefaultText: "the server property num.partitions", Usage: "create `N` partitions"},
				&cli.IntFlag{Name: "replication-factor", DefaultText: "the cluster's default", Usage: "keep `N` replicas in a cluster; for a store N must be 1"},
				&cli.StringSliceFlag{Name: "config", Usage: "set the topic configuration `KEY=VALUE`, for example segment.bytes=1048576; may be repeated"},
				boolFlag("if-not-exists", "do nothing if the topic exists")),
			topicSub("list", "print the names of all topics", topicList),
			topicSub("describe", "print the partitions and the configuration of a topic, or of all topics", topicDescribe,
				boolFlag("all", "also print configurations that the topic does not set, and the source of each value")),
			topicSub("alter", "change a topic's configuration or add partitions", topicAlter,
				&cli.IntFlag{Name: "partitions", DefaultText: "unchanged", Usage: "add partitions until the topic has `N`; new records of a key may then go to another partition than its older ones"},
				&cli.StringSliceFlag{Name: "config", Usage: "set the topic configuration `KEY=VALUE`, for example retention.ms=3600000; may be repeated"},
				&cli.StringSliceFlag{Name: "delete-config", Usage: "reset the configuration `KEY` to the store's default; may be repeated"}),
			topicSub("delete", "delete a topic and its records", topicDelete),
		},
	}
}

func topicSub(name, help string, action func(*cli.Context, source.Source) error, flags ...cli.Flag) *cli.Command {
	flags = append(flags, sourceFlags()...)
	if name == "list" || name == "describe" {
		flags = append(flags, bucketFlags()...)
	}
	topicUsage := name + " this `TOPIC`"
	if name == "create" {
		topicUsage = "the `NAME` of the new topic"
	}
	if name != "list" {
		flags = append(flags, &cli.StringFlag{Name: "topic", Usage: topicUsage})
	}
	if name != "list" && name != "create" {
		flags = append(flags, boolFlag("if-exists", "do nothing if the topic does not exist"))
	}
	return &cli.Command{
		Name: name, Usage: help, ArgsUsage: sourceArgument, Flags: flags, OnUsageError: usageError,
		Action: func(c *cli.Context) error {
			if c.String("topic") == "" && (name == "create" || name == "alter" || name == "delete") {
				return usage("topic %s needs --topic", name)
			}
			return withTopics(c, func(s source.Source) error {
				if err := action(c, s); !c.Bool("if-exists") || !errors.Is(err, logstore.ErrUnknownTopic) {
					return err
				}
				return nil
			})
		},
	}
}

func withTopics(c *cli.Context, action func(source.Source) error) error {
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	replicas, given := c.Int("replication-factor"), c.IsSet("replication-factor")
	switch {
	case given && from.LogDirs != nil && replicas != 1:
		return errOneCopy(replicas)
	case given && (replicas < 1 || replicas > math.MaxInt16):
		return usage("--replication-factor %d is not between 1 and %d", replicas, math.MaxInt16)
	}
	opts := source.Options{Replicas: int16(replicas)}
	// Only --log-dirs creates a store: an empty directory as the argument may be a mount point whose mount is down.
	opts.ReadOnly, opts.MustExist = c.Command.Name == "list" || c.Command.Name == "describe", c.Command.Name != "create" || c.NArg() > 0
	return withSource(c, from, opts, func(s source.Source) error {
		switch {
		case given && from.Mount != "" && len(s.Info().LogDirs) == 0:
			return usage("--replication-factor needs kafka://HOST:PORT: a mount creates topics with the cluster's default")
		case given && from.Mount != "" && replicas != 1:
			return errOneCopy(replicas)
		}
		return action(s)
	})
}

func errOneCopy(replicas int) error {
	return usage("--replication-factor %d: klogfs keeps one copy, so it must be 1", replicas)
}

func topicCreate(c *cli.Context, s source.Source) error {
	config, err := keyValues(c.StringSlice("config"), "--config")
	if err != nil {
		return err
	}
	partitions, err := partitionCount(c)
	if err != nil {
		return err
	}
	name := c.String("topic")
	err = s.CreateTopic(c.Context, name, partitions, config)
	if errors.Is(err, logstore.ErrTopicExists) && c.Bool("if-not-exists") {
		// The error can also mean that another directory is in the way. Then the topic doesn't exist.
		if _, missing := s.Topic(c.Context, name); missing == nil {
			return nil
		}
	}
	if err == nil {
		fmt.Fprintf(c.App.Writer, "Created topic %s.\n", name)
	}
	return err
}

// partitionCount returns the value of --partitions, or 0 if it is not given.
func partitionCount(c *cli.Context) (int32, error) {
	n := c.Int("partitions")
	if c.IsSet("partitions") && (n < 1 || n > math.MaxInt32) {
		return 0, usage("--partitions %d is not between 1 and %d", n, math.MaxInt32)
	}
	return int32(n), nil
}

func topicList(c *cli.Context, s source.Source) error {
	names, err := s.TopicNames(c.Context)
	for _, name := range names {
		fmt.Fprintln(c.App.Writer, name)
	}
	return err
}

func topicDescribe(c *cli.Context, s source.Source) error {
	names := []string{c.String("topic")}
	if names[0] == "" {
		var err error
		if names, err = s.TopicNames(c.Context); err != nil {
			return err
		}
	}
	for _, name := range names {
		t, err := s.Topic(c.Context, name)
		if err == nil && t.Config == nil {
			t.Config, err = s.TopicConfig(c.Context, name)
		}
		if errors.Is(err, source.ErrUnsupported) && !c.Bool("all") {
			warn(c, "the configuration of %s is unknown: %v", name, err)
			err = nil
		}
		if errors.Is(err, logstore.ErrUnknownTopic) && c.String("topic") == "" {
			continue // deleted after it was listed
		}
		if err != nil {
			return topicError("describe", name, err)
		}
		describeTopic(c.App.Writer, t)
		if !c.Bool("all") {
			continue
		}
		config, err := s.EffectiveConfig(c.Context, name)
		if err != nil {
			return err
		}
		describeConfig(c.App.Writer, name, config)
	}
	return nil
}

// topicError adds the action and the topic to an error.
func topicError(action, topic string, err error) error {
	if errors.Is(err, logstore.ErrUnknownTopic) {
		err = logstore.ErrUnknownTopic // without the topic
	}
	return fmt.Errorf("%s %s: %w", action, topic, err)
}

func describeTopic(w io.Writer, t logstore.Topic) {
	var configs []string
	for key, value := range t.Config {
		configs = append(configs, key+"="+value)
	}
	slices.Sort(configs)
	factor := ""
	if len(t.Replicas) > 0 {
		factor = fmt.Sprintf("\tReplicationFactor: %d", len(t.Replicas[0].All))
	}
	fmt.Fprintf(w, "Topic: %s\tTopicId: %s\tPartitionCount: %d%s\tConfigs: %s\n",
		t.Name, t.ID, len(t.Partitions), factor, strings.Join(configs, ","))
	for i, p := range t.Partitions {
		fmt.Fprintf(w, "\tTopic: %s\tPartition: %d", t.Name, p)
		if i < len(t.Replicas) {
			r := t.Replicas[i]
			fmt.Fprintf(w, "\tLeader: %s\tReplicas: %s\tIsr: %s", brokerList(r.Leader), brokerList(r.All...), brokerList(r.InSync...))
		}
		fmt.Fprintln(w)
	}
}

// brokerList returns the IDs of brokers as kafka-topics.sh prints them.
func brokerList(ids ...int32) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		if names[i] = "none"; id >= 0 {
			names[i] = fmt.Sprint(id)
		}
	}
	return strings.Join(names, ",")
}

// describeConfig prints the value and the source of each key, like kafka-configs.sh
// --describe --all.
func describeConfig(w io.Writer, topic string, config map[string]config.Value) {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		fmt.Fprintf(w, "\tTopic: %s\tConfig: %s=%s\tSource: %s\n", topic, key, config[key].Value, config[key].Source)
	}
}

func topicAlter(c *cli.Context, s source.Source) error {
	changes, err := keyValues(c.StringSlice("config"), "--config")
	if err != nil {
		return err
	}
	for _, key := range c.StringSlice("delete-config") {
		if _, ok := changes[key]; ok {
			return usage("%s is in both --config and --delete-config", key)
		}
		changes[key] = ""
	}
	partitions, err := partitionCount(c)
	if err != nil {
		return err
	}
	if len(changes) == 0 && partitions == 0 {
		return usage("topic alter needs --config, --delete-config or --partitions")
	}
	name, change := c.String("topic"), config.Change{Values: changes}
	if partitions > 0 {
		err = checkGrowth(c, s, name, partitions)
	}
	// A refusal of either part must come before the other is applied.
	if partitions > 0 && len(changes) > 0 && err == nil {
		err = s.CheckConfig(c.Context, name, change)
	}
	if partitions > 0 && err == nil {
		err = s.GrowTopic(c.Context, name, partitions)
	}
	if len(changes) > 0 && err == nil {
		err = s.Configure(c.Context, name, change)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "Altered topic %s.\n", name)
	return nil
}

// checkGrowth returns Kafka's error message if a topic has count partitions or more
// (ReplicationControlManager.createPartitions).
func checkGrowth(c *cli.Context, s source.Source, name string, count int32) error {
	t, err := s.Topic(c.Context, name)
	if err != nil {
		return topicError("alter", name, err)
	}
	has := int32(len(t.Partitions))
	switch {
	case count == has:
		return fmt.Errorf("topic %s already has %d partition(s)", name, has)
	case count < has:
		return fmt.Errorf("the topic %s currently has %d partition(s); %d would not be an increase", name, has, count)
	}
	return nil
}

func topicDelete(c *cli.Context, s source.Source) error {
	if err := s.DeleteTopic(c.Context, c.String("topic")); err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "Deleted topic %s.\n", c.String("topic"))
	return nil
}
