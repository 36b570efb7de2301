package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/internal/top"
	"klogfs/logstore"
)

func topCommand() *cli.Command {
	return &cli.Command{
		Name:      "top",
		Usage:     "show what goes into and out of each topic now",
		ArgsUsage: "SOURCE",
		Description: `  klogfs top kafka://broker:9092
  klogfs top --sort lag --topic 'order*' /var/lib/kafka/data
  klogfs top -n 1 --partitions --json /mnt/log

Shows records and bytes a second, size, consumer lag and state of each topic. SOURCE is kafka://HOST:PORT, a mount point, log
directories or s3://BUCKET/PREFIX. On a terminal, press ? for the keys. In a pipe, the command prints plain lines.`,
		OnUsageError: usageError,
		Action:       topAction,
		Flags: slices.Concat(
			group("Select",
				topicsFlag("show"),
				&cli.StringFlag{Name: "filter", Usage: "show only names that contain `TEXT`"},
				boolFlag("partitions", "list partitions instead of topics"),
			),
			group("Output",
				&cli.StringFlag{Name: "sort", Value: top.OrderNames()[0], Usage: "sort by `COLUMN`, such as out, size, lag or name"},
				boolFlag("reverse", "reverse the order"),
				&cli.DurationFlag{Name: "interval", Value: 2 * time.Second, Usage: "refresh every `DURATION`"},
				&cli.IntFlag{Name: "count", Aliases: []string{"n"}, DefaultText: "never", Usage: "print lines, and exit after `N` intervals"},
				boolFlag("plain", "print plain lines, even on a terminal"),
				jsonFlag("row and interval"),
			),
			sourceFlags(), bucketFlags()),
	}
}

func topAction(c *cli.Context) error {
	opts, err := topOptions(c)
	if err != nil {
		return err
	}
	topics, err := topicsOf(c)
	if err != nil {
		return err
	}
	from, rest, err := parseSource(c)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		return fmt.Errorf("%w: try klogfs top --partitions --filter %s %s", err, usertext.ShellWord(inside.Topic), usertext.ShellPath(inside.Point))
	} else if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w; to select a topic, use --topic", unexpected(rest[0]))
	}
	opts.Name = from.String()
	wantsLines := c.Bool("plain") || c.IsSet("count") || opts.JSON
	display := isTerminal(c.App.Writer) && os.Getenv("TERM") != "dumb" && !wantsLines
	// The display doesn't wait until all logs are open. Nothing is logged: problems are part of each sample.
	store := logstore.Options{ByHand: true, Background: display}
	if store.Isolation, err = clientIsolation(c); err != nil {
		return err
	}
	s, err := openToRead(c, from, source.Options{Options: store, Follow: from.Bucket != ""})
	if err != nil {
		return err
	}
	defer closeSoon(s)
	var samples source.Sampler = s
	if topics != nil {
		names, err := s.TopicNames(c.Context)
		if err != nil {
			return err
		}
		if err := checkTopicsMatch(topics, names, from); err != nil {
			return err
		}
		samples = top.OnlyTopics(s, topics)
	}
	if display {
		progressLineOf(c).isCovered.Store(true)
		return top.Show(c.Context, samples, opts, rawOutput(c.App.Writer).(*os.File))
	}
	return top.Print(c.Context, samples, opts, c.Int("count"), c.App.Writer, c.App.ErrWriter)
}

func topOptions(c *cli.Context) (top.Options, error) {
	const leastInterval = 100 * time.Millisecond
	opts := top.Options{
		Interval: c.Duration("interval"), Reverse: c.Bool("reverse"), Filter: c.String("filter"),
		Partitions: c.Bool("partitions"), ASCII: !top.IsUTF8(os.Getenv), JSON: c.Bool("json"),
	}
	var err error
	switch opts.Sort, err = top.ParseOrder(c.String("sort")); {
	case err != nil:
		return opts, usage("--sort %v", err)
	case opts.JSON && c.Bool("plain"):
		return opts, usage("give only one of --json and --plain")
	case opts.Interval < leastInterval:
		return opts, usage("--interval %v is less than %v", opts.Interval, leastInterval)
	case c.IsSet("count") && c.Int("count") < 1:
		return opts, usage("--count %d is not above 0", c.Int("count"))
	}
	return opts, nil
}
