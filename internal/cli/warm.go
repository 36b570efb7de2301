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
	"klogfs/logstore"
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
  klogfs warm --recent 12h --rate 50MB /var/lib/kafka/data
  klogfs warm --sizes /mnt/kafka

This command reads the newest data of all partitions, so that it is in memory when
somebody needs it.

With --sizes, it measures values, records.jsonl, records.tsv and decoded.jsonl instead.
Then no program waits for their sizes, and even ls shows exact ones. A klogfs store keeps the sizes with its logs. For a
broker's logs, and with --isolation read_committed, klogfs mount keeps them in --cache-dir.
For log directories, the command also measures them for a later mount with the same
--cache-dir, --isolation and schemas.`,
		ArgsUsage:    storeArgument,
		OnUsageError: usageError,
		Action:       warmAction,
		Flags: append(slices.Concat(storeFlags(), schemaFlags()),
			&cli.StringFlag{Name: "recent", Value: warmRecent, Usage: "load the newest `BYTES|DURATION`, for example 10GB or 12h"},
			&cli.StringFlag{Name: "rate", Value: warmRate, Usage: "read at most `BYTES` per second"},
			boolFlag("sizes", "measure all files, so that their sizes are exact"),
			&cli.StringFlag{Name: "cache-dir", Usage: "with --sizes: keep the sizes in `DIR`, for a later mount"},
			&cli.StringFlag{Name: "isolation", Value: "read_uncommitted", Usage: "with --sizes: the --isolation of the later mount: read_uncommitted or read_committed"},
		),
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
	opts, err := warmOptions(c, "")
	if err != nil {
		return err
	}
	if from.Mount != "" {
		s, err := openToRead(c, from, source.Options{})
		if err == nil {
			_, err = keeperOf(c, s)
		}
		if err != nil {
			return err
		}
		from.LogDirs = s.Info().LogDirs
	}
	store, err := logstore.Open(from.LogDirs, logstore.Options{ReadOnly: true, MustExist: true})
	if err != nil {
		return hint(err)
	}
	start := time.Now()
	end := progressLineOf(c).pollStep("warm", store.Warming)
	resident, err := store.Warm(ctx, opts)
	end()
	fmt.Fprintf(c.App.ErrWriter, "klogfs: %s in the page cache after %s\n", humanize.Bytes(uint64(resident)), time.Since(start).Round(time.Millisecond))
	return errors.Join(err, store.Close())
}

// warmMounted warms the store of this mount.
func warmMounted(s *logstore.Store, opts logstore.WarmOptions, log *slog.Logger) {
	start := time.Now()
	resident, err := s.Warm(context.Background(), opts)
	switch {
	case errors.Is(err, logstore.ErrClosed):
	case err != nil:
		log.Warn("loading into the page cache failed", slog.Any("cause", err))
	default:
		log.Info("loaded into the page cache", slog.String("bytes", humanize.Bytes(uint64(resident))), slog.Duration("in", time.Since(start).Round(time.Millisecond)))
	}
}
