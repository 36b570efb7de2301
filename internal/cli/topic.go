package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

func topicCommand() *cli.Command {
	return &cli.Command{
		Name:      "topic",
		Usage:     "create, list, describe, alter and delete topics",
		UsageText: "klogfs topic create|list|describe|alter|delete [command options] [SOURCE] [TOPIC]",
		Description: `  klogfs topic list kafka://broker:9092
  klogfs topic create kafka://broker:9092 payments --partitions 3
  klogfs topic alter /mnt/log --topic orders --config retention.ms=3600000

Manages topics, with the flags of kafka-topics.sh. As in that script, you may write --list for list, and so on.
SOURCE is kafka://HOST:PORT, a mount point or log directories.`,
		OnUsageError: usageError,
		Subcommands: []*cli.Command{
			topicCreateCommand(), topicListCommand(), topicDescribeCommand(), topicAlterCommand(), topicDeleteCommand(),
		},
	}
}

func topicCreateCommand() *cli.Command {
	return topicChange(topicCreate, &cli.Command{
		Name: "create", Usage: "create a topic",
		Description: `  klogfs topic create kafka://broker:9092 payments --partitions 3
  klogfs topic create /mnt/log --topic customers --config cleanup.policy=compact
  mkdir new-data && klogfs topic create --log-dirs new-data --topic orders

Creates a topic. With --log-dirs, it also creates a store if the directories are empty.
SOURCE is kafka://HOST:PORT, a mount point or log directories.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "topic", Usage: "create the topic `NAME`, in place of the argument"},
			&cli.IntFlag{Name: "partitions", DefaultText: "num.partitions", Usage: "create `N` partitions"},
			&cli.IntFlag{Name: "replication-factor", DefaultText: "the cluster's", Usage: "keep `N` replicas"},
			&cli.StringSliceFlag{Name: "config", Usage: "set the configuration `KEY=VALUE`; may be repeated"},
			boolFlag("if-not-exists", "do nothing if the topic exists"),
		},
	})
}

func topicAlterCommand() *cli.Command {
	return topicChange(topicAlter, &cli.Command{
		Name: "alter", Usage: "change a topic's configuration or add partitions",
		Description: `  klogfs topic alter kafka://broker:9092 --topic orders --config retention.ms=3600000
  klogfs topic alter /mnt/log --topic orders --delete-config retention.ms
  klogfs topic alter data orders --partitions 6

Changes a topic. After you add partitions, new records of a key may go to another partition than its older records.
A mount takes a setting that would delete stored records only if it was started with --allow-delete.
SOURCE is kafka://HOST:PORT, a mount point or log directories.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "topic", Usage: "alter `TOPIC`, in place of the argument"},
			&cli.IntFlag{Name: "partitions", DefaultText: "unchanged", Usage: "add partitions until there are `N`"},
			&cli.StringSliceFlag{Name: "config", Usage: "set the configuration `KEY=VALUE`; may be repeated"},
			&cli.StringSliceFlag{Name: "delete-config", Usage: "reset `KEY` to its default; may be repeated"},
			boolFlag("if-exists", "do nothing if the topic does not exist"),
		},
	})
}

func topicDeleteCommand() *cli.Command {
	return topicChange(topicDelete, &cli.Command{
		Name: "delete", Usage: "delete a topic and its records",
		Description: `  klogfs topic delete kafka://broker:9092 --topic logs
  klogfs topic delete data logs
  klogfs topic delete data --topic drafts --if-exists

Deletes one topic, without asking. It takes no pattern. A mount deletes topics only if it was started with --allow-delete.
SOURCE is kafka://HOST:PORT, a mount point or log directories.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "topic", Usage: "delete `TOPIC`, in place of the argument"},
			boolFlag("if-exists", "do nothing if the topic does not exist"),
		},
	})
}

// topicChange completes a command that changes the topic of --topic.
func topicChange(change func(*cli.Context, source.Source) error, command *cli.Command) *cli.Command {
	command.ArgsUsage = "[SOURCE] [TOPIC]"
	command.OnUsageError = usageError
	command.Flags = slices.Concat(group("Topic", command.Flags...), sourceFlags())
	command.Action = func(c *cli.Context) error {
		name := c.String("topic")
		if name == "" {
			return usage("topic %s needs --topic, or a topic after SOURCE", command.Name)
		}
		if command.Name == "create" {
			if err := layout.ValidateNewTopic(name); err != nil { // before a store is created for it
				return err
			}
		}
		return withTopics(c, func(s source.Source) error {
			err := change(c, s)
			if command.Name == "create" || !isMissingTopic(err) {
				return err
			}
			err = explainTopic(c, s, name, err)
			if c.Bool("if-exists") {
				note(c, "nothing was changed: %v", err)
				return nil
			}
			return err
		})
	}
	return command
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
	opts.Isolation = txn.ReadUncommitted // a topic with an open transaction is neither small nor dead
	// Only --log-dirs creates a store: an empty directory as the argument may be a mount point whose mount is down.
	opts.MustExist = c.Command.Name != "create" || c.NArg() > 0
	opts.ReadOnly = c.Command.Name == "list" || c.Command.Name == "describe"
	return withSource(c, from, opts, func(s source.Source) error {
		switch {
		case given && from.Mount != "" && len(s.Info().LogDirs) == 0:
			return usage("--replication-factor needs kafka://HOST:PORT: a mount creates topics with the cluster's default")
		case given && from.Mount != "" && replicas != 1:
			return errOneCopy(replicas)
		}
		return inOneLine(action(s))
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
			note(c, "nothing was created: the topic %q exists, and keeps its partitions and configuration", name)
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

func topicAlter(c *cli.Context, s source.Source) error {
	changes, err := keyValues(c.StringSlice("config"), "--config")
	if err != nil {
		return err
	}
	if err := checkEmptyPolicy(changes); err != nil {
		return err
	}
	for _, key := range trimmedValues(c, "delete-config") {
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
	name := c.String("topic")
	isSame := partitions == 0 && hasConfig(c, s, name, changes)
	if partitions > 0 {
		err = checkGrowth(c, s, name, partitions)
	}
	// A refusal of either part must come before the other is applied.
	if partitions > 0 && len(changes) > 0 && err == nil {
		err = s.CheckConfig(c.Context, name, changes)
	}
	if partitions > 0 && err == nil {
		err = s.GrowTopic(c.Context, name, partitions)
	}
	if len(changes) > 0 && err == nil {
		err = s.Configure(c.Context, name, changes)
	}
	if err != nil {
		return err
	}
	if isSame {
		note(c, "nothing has changed: the topic %q already had this configuration", name)
	}
	fmt.Fprintf(c.App.Writer, "Altered topic %s.\n", name)
	return nil
}

// checkEmptyPolicy refuses --config cleanup.policy=. That would remove the key, whereas an empty policy keeps all records.
func checkEmptyPolicy(changes map[string]string) error {
	if value, given := changes["cleanup.policy"]; !given || value != "" {
		return nil
	}
	return usage("--config cleanup.policy= would let the default apply, which may delete records: " +
		"name a policy, or give --delete-config cleanup.policy")
}

// hasConfig reports whether a topic is known to set some values. An empty value stands for a key that it doesn't set.
func hasConfig(c *cli.Context, s source.Source, name string, values map[string]string) bool {
	own, err := s.TopicConfig(c.Context, name)
	if err != nil { // the user may still be allowed to change it
		return false
	}
	for key, value := range values {
		if old, set := own[key]; old != value || set && value == "" { // an empty value removes its key
			return false
		}
	}
	return true
}

// checkGrowth returns Kafka's error message if a topic has count partitions or more
// (ReplicationControlManager.createPartitions).
func checkGrowth(c *cli.Context, s source.Source, name string, count int32) error {
	t, err := s.Topic(c.Context, name)
	if err != nil {
		return err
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
