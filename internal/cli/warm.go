package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// Defaults of the flags.
const (
	warmRecent = "1GB"
	warmRate   = "200MB"
)

func warmCommand() *cli.Command {
	return &cli.Command{
		Name:  "warm",
		Usage: "load the newest records into the page cache, or measure all files",
		Description: `  klogfs warm /mnt/log
  klogfs warm --since -12h --topic 'order*' --rate 50MB /var/lib/kafka/data
  klogfs warm --sizes /mnt/log

Reads the newest data of all partitions, so that later reads come from memory. With --sizes, it measures the text files of a
mount instead, so that ls shows their exact sizes. STORE is a mount point or log directories.`,
		ArgsUsage:    "[STORE]",
		OnUsageError: usageError,
		Action:       warmAction,
		Flags: slices.Concat(
			[]cli.Flag{boolFlag("quiet", "print no notes, only warnings and errors")},
			group("Load",
				topicsFlag("load"),
				&cli.StringFlag{Name: "since", Usage: "load the records at or after `TIME`, in place of --recent"},
				&cli.StringFlag{Name: "recent", Value: warmRecent, Usage: "`BYTES|DURATION`: load the newest records by size or age, such as 12h"},
				&cli.StringFlag{Name: "rate", Value: warmRate, Usage: "read at most `BYTES` per second"},
			),
			group("Measure",
				boolFlag("sizes", "measure all files, so that their sizes are exact"),
				&cli.StringFlag{Name: "cache-dir", Usage: "keep the sizes in `DIR`, for a later mount"},
				&cli.StringFlag{Name: "isolation", Value: "read_committed", Usage: "`LEVEL`: measure for a mount with this --isolation"},
			),
			schemaFlags(), storeFlags()),
	}
}

// warmOptions parses the flags --recent and --rate. mount has them with the prefix "warm-".
func warmOptions(c *cli.Context, prefix string) (logstore.WarmOptions, error) {
	var opts logstore.WarmOptions
	recent, rate := c.String(prefix+"recent"), c.String(prefix+"rate")
	perSecond, err := humanize.ParseBytes(rate)
	if err != nil || perSecond == 0 {
		return opts, usage("--%srate %q is not a number of bytes such as %s", prefix, rate, warmRate)
	}
	opts.Rate = int64(perSecond)
	if age, err := timestamp.ParseDuration(recent); err == nil && age > 0 {
		opts.Age = age
		return opts, nil
	}
	size, err := humanize.ParseBytes(recent)
	if err != nil || size == 0 {
		return opts, usage("--%srecent %q is neither a number of bytes such as 10GB nor a duration such as 12h or 1d", prefix, recent)
	}
	opts.Bytes = int64(size)
	return opts, nil
}

func warmAction(c *cli.Context) error {
	from, err := parseStore(c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if c.Bool("sizes") {
		return warmSizes(ctx, c, from)
	}
	if err := refuseFlags(c, "needs --sizes", schemaFlagNames()...); err != nil {
		return err
	}
	return warmRecords(ctx, c, from)
}

// warmRecords loads the newest records into the page cache.
func warmRecords(ctx context.Context, c *cli.Context, from open.Address) error {
	opts, err := warmRange(c)
	if err != nil {
		return err
	}
	topics, err := topicsOf(c)
	if err != nil {
		return err
	}
	dirs := from.LogDirs
	if from.Mount != "" {
		s, err := openToRead(c, from, source.Options{})
		if err == nil {
			_, err = keeperOf(c, s)
		}
		if err != nil {
			return err
		}
		if s.Info().IsSelection {
			return fmt.Errorf("%s shows only some topics: give its log directories, and --topic", from)
		}
		dirs = s.Info().LogDirs
	}
	storeOptions := logstore.Options{ReadOnly: true, MustExist: true}
	if topics != nil {
		storeOptions.Topics = topics.Has
	}
	store, err := logstore.Open(dirs, storeOptions)
	if err != nil {
		return hint(err)
	}
	var names []string
	for _, topic := range store.Topics() {
		names = append(names, topic.Name)
	}
	err = checkTopicsMatch(topics, names, from)
	if err == nil {
		err = warmStore(ctx, c, store, opts)
	}
	return errors.Join(err, store.Close())
}

// warmRange is like warmOptions, but also knows --since.
func warmRange(c *cli.Context) (logstore.WarmOptions, error) {
	opts, err := warmOptions(c, "")
	if err != nil || !c.IsSet("since") {
		return opts, err
	}
	if c.IsSet("recent") {
		return opts, usage("give only one of --since and --recent")
	}
	since, err := timeFlag(c, "since", time.Now())
	return logstore.WarmOptions{Since: time.UnixMilli(since), Rate: opts.Rate}, err
}

// warmStore warms a store, shows the progress, and prints the result.
func warmStore(ctx context.Context, c *cli.Context, store *logstore.Store, opts logstore.WarmOptions) error {
	if c.Bool("quiet") {
		_, err := store.Warm(ctx, opts)
		return err
	}
	start := time.Now()
	end := progressLineOf(c).pollStep("warm", store.Warming)
	resident, err := store.Warm(ctx, opts)
	end()
	switch {
	case err != nil || resident > 0:
		note(c, "%s in the page cache after %s", humanize.Bytes(uint64(resident)), time.Since(start).Round(time.Millisecond))
	case c.IsSet("since"):
		note(c, "nothing was loaded: there is no record at or after %s", opts.Since.Format(time.RFC3339))
	case opts.Age > 0:
		note(c, "nothing was loaded: no record was written in the last %s", c.String("recent"))
	default:
		note(c, "nothing was loaded: there are no records")
	}
	return err
}

// warmMounted warms the store of this mount.
func warmMounted(s *logstore.Store, opts logstore.WarmOptions, log *slog.Logger) {
	start := time.Now()
	resident, err := s.Warm(context.Background(), opts)
	switch {
	case errors.Is(err, layout.ErrClosed):
	case err != nil:
		log.Warn("loading into the page cache failed", slog.Any("cause", err))
	default:
		log.Info("loaded into the page cache", slog.String("bytes", humanize.Bytes(uint64(resident))), slog.Duration("in", time.Since(start).Round(time.Millisecond)))
	}
}
