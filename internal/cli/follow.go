package cli

import (
	"context"
	"errors"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search/follow"
	"klogfs/internal/source"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/open"
	"klogfs/logstore/layout"
)

func followCommand() *cli.Command {
	return &cli.Command{
		Name:      "follow",
		Usage:     "print the records of a mounted partition as they arrive",
		ArgsUsage: "MOUNTPOINT/TOPIC-PARTITION",
		Description: `  klogfs follow /mnt/log/orders-0
  klogfs follow --from earliest --json /mnt/log/orders-0
  klogfs follow --since -1h --until now /mnt/log/orders-0

Prints each record once, in order. While the store is unmounted, the command waits, and then continues with the next record.
A TIME looks like 14:00, 15m or yesterday, and is local unless it has a zone. To follow all partitions of a topic, use klogfs cat --follow.`,
		OnUsageError: usageError,
		Action:       followAction,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Value: "latest", Usage: "`earliest|latest|OFFSET|TIME`: begin with this record"},
			&cli.StringFlag{Name: "since", Usage: "print the records at or after `TIME`, also old ones"},
			&cli.StringFlag{Name: "until", Usage: "print the records before `TIME`, and exit at that time"},
			&cli.StringSliceFlag{Name: "topic", Usage: "follow the only partition of `TOPIC` in MOUNTPOINT"},
			formatFlag(),
			jsonlFlag(),
		},
	}
}

func followAction(c *cli.Context) error {
	point, tp, err := followArguments(c)
	if err != nil {
		return err
	}
	opts, err := followOptions(c, time.Now())
	if err != nil {
		return err
	}
	opts.Out = c.App.Writer
	opts.IsUnread = func() bool { return isReaderGone(c.App.Writer) }
	opts.Report = func(format string, a ...any) { note(c, format, a...) }
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	err = timelimit.Abandon(ctx, time.Second, func() error { return follow.Run(ctx, point, tp, opts) })
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// followArguments returns the mount point and the partition.
func followArguments(c *cli.Context) (point string, tp naming.TopicPartition, _ error) {
	switch {
	case open.IsCluster(c.Args().First()):
		return "", tp, usage("follow reads a mount: run klogfs mount kafka://HOST:PORT MOUNTPOINT first, or use klogfs cat --follow")
	case location.IsBucket(c.Args().First()):
		return "", tp, usage("follow reads a mount: run klogfs mount %s MOUNTPOINT first, or use klogfs cat --follow", bucketForm)
	case c.NArg() != 1:
		return "", tp, usage("follow needs MOUNTPOINT/TOPIC-PARTITION; %s", followTopicsAdvice)
	}
	dir, err := filepath.Abs(c.Args().First())
	if err != nil {
		return "", tp, err
	}
	if c.IsSet("topic") {
		tp, err = onlyPartition(c)
		return dir, tp, err
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil { // it fails if nothing is mounted yet
		dir = target // topics/<topic>/<partition> is a link
	}
	tp, err = layout.ParseTopicPartition(filepath.Base(dir))
	if err != nil {
		return "", tp, usage("%s is not MOUNTPOINT/TOPIC-PARTITION: %v; %s", usertext.Escape(dir), err, followTopicsAdvice)
	}
	return filepath.Dir(dir), tp, nil
}

const followTopicsAdvice = "for a whole topic, use klogfs cat --follow SOURCE TOPIC"

// onlyPartition returns the partition that --topic selects in a mount. It returns an error unless there is exactly one.
func onlyPartition(c *cli.Context) (none naming.TopicPartition, _ error) {
	topics, err := topicsOf(c)
	if err != nil {
		return none, err
	}
	from, err := open.Parse(c.Args().First())
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		return none, usage("with --topic, give only the mount point, %s", usertext.Escape(usertext.ShellPath(inside.Point)))
	}
	if err != nil {
		return none, usage("%v", err)
	}
	instead := "klogfs cat --follow " + usertext.Escape(usertext.ShellPath(from.String()))
	for _, topic := range topics {
		instead += " " + usertext.Escape(usertext.ShellWord(topic))
	}
	if from.Mount == "" {
		return none, usage("follow --topic needs the mount point of a mounted store; for other sources, use %s", instead)
	}
	s, err := mounted.OpenAnyVersion(from.Mount)
	if err != nil {
		return none, err
	}
	all, err := partitionsOfTopics(c.Context, s, topics, from)
	if err != nil {
		return none, err
	}
	if len(all) != 1 {
		return none, usage("--topic selects %d partitions, but follow reads one: give MOUNTPOINT/TOPIC-PARTITION, or use %s", len(all), instead)
	}
	return all[0], nil
}

// partitionsOfTopics returns the partitions of some topics, which must exist.
func partitionsOfTopics(ctx context.Context, s mounted.TopicLister, topics source.Topics, from open.Address) ([]naming.TopicPartition, error) {
	names, err := s.TopicNames(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkTopicsMatch(topics, names, from); err != nil {
		return nil, err
	}
	var all []naming.TopicPartition
	for _, name := range names {
		if !topics.Has(name) {
			continue
		}
		topic, err := s.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		for _, number := range slices.Concat(topic.Partitions, topic.Missing) {
			all = append(all, naming.TopicPartition{Topic: name, Partition: number})
		}
	}
	return all, nil
}

// followOptions parses the flags that select and format records.
func followOptions(c *cli.Context, now time.Time) (opts follow.Options, err error) {
	if c.IsSet("since") && c.IsSet("from") {
		return opts, usage("--since can't be combined with --from: give only one start")
	}
	opts, err = parseFrom(c.String("from"), now)
	if err != nil {
		return opts, err
	}
	opts.Format, err = parseFormat(c)
	if err != nil || !c.IsSet("since") && !c.IsSet("until") {
		return opts, err
	}
	since, until, err := sinceAndUntil(c, now)
	opts.Times = &follow.Times{Since: since, Until: until}
	switch {
	case err != nil:
		return opts, err
	case c.IsSet("since"):
		opts.Since = &since
	case opts.Since != nil && until < *opts.Since:
		return opts, usage("--until %s is before --from %s", c.String("until"), c.String("from"))
	case opts.From == follow.Latest && until <= now.UnixMilli():
		return opts, usage("--until %s has passed, but follow starts with new records: add --since TIME or --from earliest", c.String("until"))
	}
	return opts, nil
}

// parseFrom parses --from.
func parseFrom(from string, now time.Time) (opts follow.Options, _ error) {
	switch offset, err := strconv.ParseInt(from, 10, 64); {
	case err == nil && offset >= 0:
		return follow.Options{From: offset}, nil
	case from == "earliest":
		return follow.Options{From: follow.Earliest}, nil
	case from == "latest":
		return follow.Options{From: follow.Latest}, nil
	}
	ms, err := timestamp.Parse(from, now)
	if err != nil {
		return opts, usage("--from is not earliest, latest, an offset or a time: %v", err)
	}
	if future := timestamp.Future(from, ms, now); future != "" {
		return opts, usage("--from %s", future)
	}
	return follow.Options{Since: &ms}, nil
}
