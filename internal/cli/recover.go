package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/partition"
)

func recoverCommand() *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "recover a store after a crash, without mounting it",
		ArgsUsage: "LOGDIR...",
		Description: `  klogfs recover /var/lib/klogfs

Give all log directories of the store. The command does the same as the next mount after a
crash, and rebuilds indexes. After a clean shutdown there is nothing to recover. Then the
command checks all logs for damage.

If records that were already synced to disk are damaged or lost, klogfs check shows where.
Reading damaged records fails with EIO until you discard them:

  klogfs recover --discard-corrupt /var/lib/klogfs

This removes the damaged bytes from the log, and saves them in a file next to the segment.
The records before and after them stay in the log.` + exitHelp("recover"),
		OnUsageError: usageError,
		Action:       recoverAction,
		Flags: []cli.Flag{
			boolFlag("discard-corrupt", "remove damaged records from the logs"),
			&cli.StringFlag{Name: "log-level", Value: "warn", Usage: "debug, info, warn or error"},
		},
	}
}

func recoverAction(c *cli.Context) error {
	if err := refuseBuckets(c, usertext.SplitList(strings.Join(c.Args().Slice(), ","))...); err != nil {
		return err
	}
	dirs, err := logDirArgs(c)
	if err != nil {
		return err
	}
	log, err := newLogger(c.App.ErrWriter, c.String("log-level"), "text")
	if err != nil {
		return err
	}
	defer daemon.FlushLog(log)
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	start := time.Now()
	report, err := recoverOnce(ctx, c, dirs, log, c.Bool("discard-corrupt"))
	if discarded, corrected := report.discarded, report.corrected; err == nil && discarded+corrected > 0 {
		report, err = recoverOnce(ctx, c, dirs, log, false)
		fmt.Fprintf(c.App.ErrWriter, "klogfs: discarded %s, corrected the headers of %s\n",
			plural(discarded, "damaged section", "damaged sections"), plural(corrected, "record batch", "record batches"))
	}
	if err != nil {
		return err
	}
	damaged, err := damagedLogs(ctx, c, dirs)
	if err != nil {
		return err
	}
	for _, name := range damaged {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: %s is damaged: klogfs check shows where, and recover --discard-corrupt removes the damage\n", name)
	}
	fmt.Fprintf(c.App.ErrWriter, "klogfs: %s, %s read in %s: %d damaged, %d with lost records, %d offline\n",
		plural(report.partitions, "partition", "partitions"), humanize.IBytes(uint64(report.read)), time.Since(start).Round(time.Millisecond), len(damaged), report.lost, report.offline)
	if len(damaged)+report.lost+report.offline > 0 {
		return errDamaged
	}
	return nil
}

// damagedLogs checks all logs and returns the names of the damaged ones. Opening a store after a
// clean shutdown doesn't read them.
func damagedLogs(ctx context.Context, c *cli.Context, dirs []string) ([]string, error) {
	progress, done := progressLineOf(c).showStep("check")
	defer done()
	damaged := map[string]bool{}
	_, err := check.Run(ctx, dirs, check.Options{Progress: progress, Found: func(f check.Finding) {
		if f.Damage && filepath.Ext(f.File) == ".log" {
			damaged[f.TopicPartition] = true
		}
	}})
	return slices.Sorted(maps.Keys(damaged)), err
}

// recoverOnce opens a store, waits until all logs are open, and closes it.
func recoverOnce(ctx context.Context, c *cli.Context, dirs []string, log *slog.Logger, discard bool) (recovered, error) {
	s, err := logstore.Open(dirs, logstore.Options{Log: log, Background: true, MustExist: true, ByHand: true})
	if errors.Is(err, logstore.ErrLocked) {
		return recovered{}, fmt.Errorf("%w: if it is mounted, unmount it first", err)
	}
	if err != nil {
		return recovered{}, hint(err)
	}
	if !s.Writable() {
		return recovered{}, errors.Join(usage("%s belongs to %s, which recovers its logs when it starts: use klogfs check to find damage", dirs[0], owner(s)), s.Close())
	}
	report := waitRecovered(ctx, c, s)
	if ctx.Err() != nil {
		return report, errors.Join(errors.New("interrupted before all logs were recovered: run recover again, or mount the store"), s.Close())
	}
	if discard {
		for _, p := range s.Partitions() {
			d, err := p.DiscardCorrupt()
			if err != nil {
				return report, errors.Join(err, s.Close())
			}
			report.discarded += d.Stretches
			report.corrected += d.Corrected
		}
	}
	if err := s.Close(); err != nil && !errors.Is(err, logstore.ErrOffline) {
		return report, err
	}
	return report, nil
}

// recovered is the result of a recovery.
type recovered struct {
	partitions int
	lost       int   // partitions that have lost records
	offline    int   // partitions
	discarded  int   // damaged sections
	corrected  int   // record batches with a wrong header
	read       int64 // bytes
}

// waitRecovered waits until all logs are open. It shows the progress on a terminal.
func waitRecovered(ctx context.Context, c *cli.Context, s *logstore.Store) recovered {
	defer progressLineOf(c).pollStep("recover", func() *partition.Progress {
		_, all := s.Recovery()
		return &all
	})()
	parts := s.Partitions()
	for _, p := range parts {
		if p.AwaitReady(ctx) != nil {
			return recovered{}
		}
	}
	_, all := s.Recovery()
	r := recovered{partitions: len(parts), read: all.Bytes}
	for _, p := range parts {
		for _, cut := range p.Cuts() {
			where := "after"
			if cut.Durable {
				where = "below"
			}
			fmt.Fprintf(c.App.ErrWriter, "klogfs: %s: cut off %s %s the recovery point, with %d complete records, saved in %s\n",
				p.Name(), humanize.IBytes(uint64(cut.Bytes)), where, cut.Records, cut.File)
		}
		if p.Lost() != nil {
			r.lost++
		}
		if p.Offline() != nil {
			r.offline++
		}
	}
	return r
}
