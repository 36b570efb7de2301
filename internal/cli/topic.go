package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

func topicCommand() *cli.Command {
	return &cli.Command{
		Name:      "topic",
		Usage:     "create, list, describe, alter and delete topics",
		UsageText: "klogfs topic create|list|describe|alter|delete [command options] [kafka://HOST:PORT]",
		Description: `  klogfs topic create --mount /mnt/log --topic orders --partitions 3
  klogfs topic create --log-dirs data --topic audit --config segment.bytes=1048576
  klogfs topic alter --mount /mnt/log --topic orders --config retention.ms=3600000
  klogfs topic alter --mount /mnt/log --topic orders --partitions 6
  klogfs topic describe --mount /mnt/log --topic orders --all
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

func topicSub(name, help string, action func(*cli.Context, topicStore) error, flags ...cli.Flag) *cli.Command {
	flags = append(flags, sourceFlags()...)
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
			return withTopics(c, func(s topicStore) error {
				if err := action(c, s); !c.Bool("if-exists") || !errors.Is(err, logstore.ErrUnknownTopic) {
					return err
				}
				return nil
			})
		},
	}
}

// topicStore manages the topics of a store: one opened by this process (openTopics) or a
// mounted one (mountedTopics).
type topicStore interface {
	create(name string, partitions int32, config map[string]string) error
	// grow adds partitions to a topic that has some, so that it has count.
	grow(name string, has, count int32) error
	// names returns the names of all topics.
	names() ([]string, error)
	// topic describes a topic, or returns ErrUnknownTopic.
	topic(name string) (logstore.Topic, error)
	alter(name string, changes map[string]string) error
	// checkChanges returns the error that alter would return, as far as that can be known.
	checkChanges(name string, changes map[string]string) error
	// effective returns all configurations of a topic, with their sources.
	effective(name string) (map[string]config.Value, error)
	remove(name string) error
}

func withTopics(c *cli.Context, action func(topicStore) error) error {
	from, err := parseSource(c)
	if err != nil {
		return err
	}
	if copies := c.Int("replication-factor"); from.cluster == "" && c.IsSet("replication-factor") {
		if from.mount != "" && (mountedTopics{from.mount}).isCluster() {
			return usage("--replication-factor needs kafka://HOST:PORT: a mount creates topics with the cluster's default")
		}
		if copies != 1 {
			return usage("--replication-factor %d: klogfs keeps one copy, so it must be 1", copies)
		}
	}
	if from.mount != "" {
		return action(mountedTopics{from.mount})
	}
	opts := logstore.Options{ReadOnly: c.Command.Name == "list" || c.Command.Name == "describe", MustExist: c.Command.Name != "create"}
	return from.open(c, opts, func(s fs.Store) error { return action(openTopics{c.Context, s}) })
}

func topicCreate(c *cli.Context, s topicStore) error {
	config, err := keyValues(c.StringSlice("config"), "--config")
	if err != nil {
		return err
	}
	partitions, err := partitionCount(c)
	if err != nil {
		return err
	}
	name := c.String("topic")
	err = s.create(name, partitions, config)
	if errors.Is(err, logstore.ErrTopicExists) && c.Bool("if-not-exists") {
		// The error can also mean that another directory is in the way. Then the topic doesn't exist.
		if _, missing := s.topic(name); missing == nil {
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

func topicList(c *cli.Context, s topicStore) error {
	names, err := s.names()
	for _, name := range names {
		fmt.Fprintln(c.App.Writer, name)
	}
	return err
}

func topicDescribe(c *cli.Context, s topicStore) error {
	names := []string{c.String("topic")}
	if names[0] == "" {
		var err error
		if names, err = s.names(); err != nil {
			return err
		}
	}
	for _, name := range names {
		t, err := s.topic(name)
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
		config, err := s.effective(name)
		if err != nil {
			return err
		}
		describeConfig(c.App.Writer, name, config)
	}
	return nil
}

// topicError adds the action and the topic to an error. A store's errors begin with the topic already.
func topicError(action, topic string, err error) error {
	if strings.HasPrefix(err.Error(), topic+": ") {
		return fmt.Errorf("%s %w", action, err)
	}
	return fmt.Errorf("%s %s: %w", action, topic, err)
}

func describeTopic(w io.Writer, t logstore.Topic) {
	var configs []string
	for key, value := range t.Config {
		configs = append(configs, key+"="+value)
	}
	sort.Strings(configs)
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

func topicAlter(c *cli.Context, s topicStore) error {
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
	var has int32
	if partitions > 0 {
		if has, err = checkGrowth(s, c.String("topic"), partitions); err != nil {
			return err
		}
	}
	// A refusal of either part must come before the other is applied.
	if partitions > 0 && len(changes) > 0 {
		err = s.checkChanges(c.String("topic"), changes)
	}
	if partitions > 0 && err == nil {
		err = s.grow(c.String("topic"), has, partitions)
	}
	if len(changes) > 0 && err == nil {
		err = s.alter(c.String("topic"), changes)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "Altered topic %s.\n", c.String("topic"))
	return nil
}

// checkGrowth returns the number of a topic's partitions. If it is count or more, it returns Kafka's error message
// (ReplicationControlManager.createPartitions).
func checkGrowth(s topicStore, name string, count int32) (int32, error) {
	t, err := s.topic(name)
	if err != nil {
		return 0, topicError("alter", name, err)
	}
	has := int32(len(t.Partitions))
	switch {
	case count == has:
		return 0, fmt.Errorf("topic %s already has %d partition(s)", name, has)
	case count < has:
		return 0, fmt.Errorf("the topic %s currently has %d partition(s); %d would not be an increase", name, has, count)
	}
	return has, nil
}

func topicDelete(c *cli.Context, s topicStore) error {
	if err := s.remove(c.String("topic")); err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "Deleted topic %s.\n", c.String("topic"))
	return nil
}

// openTopics manages the topics of a store or a cluster that this process has opened.
type openTopics struct {
	ctx   context.Context
	store fs.Store
}

func (s openTopics) create(name string, partitions int32, config map[string]string) error {
	return s.store.CreateTopic(s.ctx, name, partitions, config)
}

func (s openTopics) grow(name string, _, count int32) error {
	type grower interface { // both a store and a cluster are one
		GrowTopic(ctx context.Context, name string, partitions int32) error
	}
	return s.store.(grower).GrowTopic(s.ctx, name, count)
}

func (s openTopics) names() ([]string, error) {
	var names []string
	for _, p := range s.store.Partitions(s.ctx) {
		names = append(names, p.TopicPartition().Topic)
	}
	return slices.Compact(names), nil
}

func (s openTopics) topic(name string) (logstore.Topic, error) {
	t, err := s.store.Topic(s.ctx, name)
	if err == nil {
		t.Config, err = s.store.TopicConfig(s.ctx, name)
	}
	return t, err
}

func (s openTopics) alter(name string, changes map[string]string) error {
	return s.store.Configure(s.ctx, name, config.Change{Values: changes})
}

func (s openTopics) checkChanges(name string, changes map[string]string) error {
	return s.store.CheckConfig(s.ctx, name, config.Change{Values: changes})
}

func (s openTopics) effective(name string) (map[string]config.Value, error) {
	return s.store.EffectiveConfig(s.ctx, name)
}

func (s openTopics) remove(name string) error { return s.store.DeleteTopic(s.ctx, name) }
