package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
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
		ArgsUsage: readForms,
		Description: `Examples:
  klogfs top /mnt/log
  klogfs top --sort lag /var/lib/kafka/data
  klogfs top -n 1 --partitions kafka://localhost:9092

Shows records and bytes a second, size, consumer lag and state of each topic and partition.
Press ? for the keys. If standard output is not a terminal, the command prints plain lines.
It changes nothing, and log directories may be in use.

Rates are per second, over the last interval. A dash stands for a figure that is unknown.

IN is how fast the end offset and the log grow, after compression. A cluster's bytes are too
low while retention or the cleaner removes data.

In a mount, OUT is what programs read through that mount, without raw/ and segments/. For the
address of klogfs serve it is what clients fetch. Otherwise it is the records of COMMITS.

COMMITS is how fast the offsets of all consumer groups grow. Kafka's consumers commit every 5
seconds, so this rate is smoothed. LAG is the offsets that the slowest group hasn't committed.
If groups answer slowly, it can be 5 seconds old.

STATE is offline, damaged (a read has found a bad batch), stalled (a mirror can't copy),
uncleanable, stopped (a mirror doesn't run), recovering, cleaning or ok.

If the first sample fails, the command exits with 1. Later it keeps trying, so you can restart
a mount under it.`,
		OnUsageError: usageError,
		Action:       topAction,
		Flags: slices.Concat([]cli.Flag{
			&cli.DurationFlag{Name: "interval", Value: 2 * time.Second, Usage: "refresh every `DURATION`"},
			&cli.StringFlag{Name: "sort", Value: top.OrderNames()[0], Usage: "sort by `COLUMN`: " + strings.Join(top.OrderNames(), ", ")},
			boolFlag("reverse", "reverse the order"),
			&cli.StringFlag{Name: "filter", Usage: "show only names that contain `TEXT`"},
			boolFlag("partitions", "list partitions instead of topics"),
			boolFlag("plain", "print plain lines, even on a terminal"),
			&cli.IntFlag{Name: "count", Aliases: []string{"n"}, DefaultText: "never", Usage: "print plain lines, and exit after `N` intervals"},
		}, sourceFlags(), bucketFlags()),
	}
}

func topAction(c *cli.Context) error {
	opts, err := topOptions(c)
	if err != nil {
		return err
	}
	from, rest, err := parseSource(c)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		return fmt.Errorf("%w: try klogfs top --partitions --filter %s %s", err, usertext.ShellWord(inside.Topic), usertext.ShellPath(inside.Point))
	} else if err != nil {
		return err
	}
	if opts.Name = from.String(); len(rest) > 0 {
		return unexpected(rest[0])
	}
	display := isTerminal(c.App.Writer) && os.Getenv("TERM") != "dumb" && !c.Bool("plain") && !c.IsSet("count")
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
	if display {
		return top.Show(c.Context, s, opts, rawOutput(c.App.Writer).(*os.File))
	}
	return top.Print(c.Context, s, opts, c.Int("count"), c.App.Writer, c.App.ErrWriter)
}

func topOptions(c *cli.Context) (top.Options, error) {
	const leastInterval = 100 * time.Millisecond
	opts := top.Options{
		Interval: c.Duration("interval"), Reverse: c.Bool("reverse"), Filter: c.String("filter"),
		Partitions: c.Bool("partitions"), ASCII: !top.IsUTF8(os.Getenv),
	}
	var err error
	switch opts.Sort, err = top.ParseOrder(c.String("sort")); {
	case err != nil:
		return opts, usage("--sort %v", err)
	case opts.Interval < leastInterval:
		return opts, usage("--interval %v is less than %v", opts.Interval, leastInterval)
	case c.IsSet("count") && c.Int("count") < 1:
		return opts, usage("--count %d is not above 0", c.Int("count"))
	}
	return opts, nil
}
