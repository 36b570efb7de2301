package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source/remote"
	"klogfs/internal/top"
	"klogfs/logstore"
)

func topCommand() *cli.Command {
	return &cli.Command{
		Name:      "top",
		Usage:     "show what goes into and out of each topic now",
		ArgsUsage: "MOUNTPOINT|LOGDIR[,LOGDIR...]|kafka://HOST:PORT",
		Description: `Examples:
  klogfs top /mnt/log
  klogfs top --sort lag /var/lib/kafka/data
  klogfs top -n 1 --partitions kafka://localhost:9092

Shows records and bytes a second, size, consumer lag and state of each topic and partition.
Press ? for the keys. If standard output is not a terminal, the command prints plain lines.
It changes nothing, and log directories may be in use.

In a mount, OUT is what programs read through that mount. Otherwise it is what consumer
groups commit. A dash stands for a figure that is unknown.`,
		OnUsageError: usageError,
		Action:       topAction,
		Flags: append([]cli.Flag{
			&cli.DurationFlag{Name: "interval", Value: 2 * time.Second, Usage: "refresh every `DURATION`"},
			&cli.StringFlag{Name: "sort", Value: top.OrderNames()[0], Usage: "sort by `COLUMN`: " + strings.Join(top.OrderNames(), ", ")},
			boolFlag("reverse", "reverse the order"),
			&cli.StringFlag{Name: "filter", Usage: "show only names that contain `TEXT`"},
			boolFlag("partitions", "list partitions instead of topics"),
			boolFlag("plain", "print plain lines, even on a terminal"),
			&cli.IntFlag{Name: "count", Aliases: []string{"n"}, DefaultText: "never", Usage: "print plain lines, and exit after `N` intervals"},
		}, clientFlags()...),
	}
}

func topAction(c *cli.Context) error {
	opts, err := topOptions(c)
	if err != nil {
		return err
	}
	display := isTerminal(c.App.Writer) && os.Getenv("TERM") != "dumb" && !c.Bool("plain") && !c.IsSet("count")
	source, closeSource, err := openTopSource(c, display)
	if err != nil {
		return err
	}
	if display {
		err = top.Show(c.Context, source, opts, rawOutput(c.App.Writer).(*os.File))
	} else {
		err = top.Print(c.Context, source, opts, c.Int("count"), c.App.Writer, c.App.ErrWriter)
	}
	return errors.Join(err, closeSoon(closeSource))
}

func topOptions(c *cli.Context) (top.Options, error) {
	const leastInterval = 100 * time.Millisecond
	opts := top.Options{
		Name: c.Args().First(), Interval: c.Duration("interval"), Reverse: c.Bool("reverse"), Filter: c.String("filter"),
		Partitions: c.Bool("partitions"), ASCII: !top.IsUTF8(os.Getenv),
	}
	var err error
	switch opts.Sort, err = top.ParseOrder(c.String("sort")); {
	case c.NArg() > 1:
		return opts, unexpected(c.Args().Get(1))
	case len(splitList(opts.Name)) == 0:
		return opts, usage("top needs a mount point, a log directory or kafka://HOST:PORT")
	case err != nil:
		return opts, usage("--sort %v", err)
	case opts.Interval < leastInterval:
		return opts, usage("--interval %v is less than %v", opts.Interval, leastInterval)
	case c.IsSet("count") && c.Int("count") < 1:
		return opts, usage("--count %d is not above 0", c.Int("count"))
	}
	return opts, nil
}

// openTopSource opens the argument for reading. With background, it doesn't wait until all logs are open. The store
// logs nothing, because that would disturb the display: its problems are part of each sample.
func openTopSource(c *cli.Context, background bool) (_ top.Source, done func() error, _ error) {
	name := c.Args().First()
	if isCluster(name) {
		config, err := clientConfig(c)
		if err != nil {
			return nil, nil, err
		}
		store, done, err := openCluster(c, name, remote.Options{Log: slog.New(slog.DiscardHandler), ReadOnly: true, Committed: config.ReadCommitted})
		if err != nil {
			return nil, nil, err
		}
		return fs.NewMonitor(store), done, nil
	}
	if err := cmp.Or(checkNotAddress(name), refuseFlags(c, "works only with kafka://HOST:PORT", "command-config", "timeout")); err != nil {
		return nil, nil, err
	}
	if isOrWasMount(name) {
		point, below, err := mountRoot(name)
		if below != "" {
			err = usage("%s is not the root of its mount: try klogfs top --partitions --filter %s %s", name, usertext.ShellWord(below), usertext.ShellPath(point))
		}
		return top.Mount(point), func() error { return nil }, err
	}
	store, err := logstore.Open(splitList(name), logstore.Options{ReadOnly: true, MustExist: true, ByHand: true, Background: background})
	if err != nil {
		return nil, nil, fmt.Errorf("%w; top needs a mount point, a log directory or kafka://HOST:PORT", err)
	}
	return fs.NewMonitor(fs.Local(store)), store.Close, nil
}

// closeSoon closes a store that was only read. It doesn't wait for one that hangs.
func closeSoon(closeStore func() error) error {
	const patience = 200 * time.Millisecond
	closed := make(chan error, 1)
	go func() { closed <- closeStore() }()
	select {
	case err := <-closed:
		return err
	case <-time.After(patience):
		return nil
	}
}
