package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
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
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func recoverCommand() *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "recover a store after a crash, without mounting it",
		ArgsUsage: "LOGDIR...",
		Description: `  klogfs recover data
  klogfs recover --json data
  klogfs recover --discard-corrupt data

Does what the next mount would do after a crash, and then checks all logs for damage. Give all log
directories of the store. Damaged records stay, and reading them fails, until --discard-corrupt moves
them to a file next to their segment.`,
		OnUsageError: usageError,
		Action:       recoverAction,
		Flags: []cli.Flag{
			boolFlag("discard-corrupt", "remove damaged records from the logs"),
			boolFlag("json", "print the result as a line of JSON"),
			&cli.StringFlag{Name: "log-level", Value: "warn", Usage: "`LEVEL`: the least severe messages to log: debug, info, warn or error"},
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
	report, err := recoverStore(ctx, c, dirs, log)
	if err != nil {
		return err
	}
	printRecovered(c, &report, time.Since(start))
	if c.Bool("json") {
		err = printJSON(c, report)
	}
	if err == nil && report.hasDamage() {
		return errDamaged
	}
	return err
}

// recoverStore recovers a store, discards its damage if that is wanted, and checks it.
func recoverStore(ctx context.Context, c *cli.Context, dirs []string, log *slog.Logger) (recovered, error) {
	wasClean := !slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, layout.CleanShutdownFile))
		return err != nil // the store reports other errors than a missing file
	})
	report, err := recoverOnce(ctx, c, dirs, log, c.Bool("discard-corrupt"))
	if err != nil {
		return report, err
	}
	report.WasClean = wasClean
	if report.Discarded+report.Corrected > 0 {
		again, err := recoverOnce(ctx, c, dirs, log, false)
		note(c, "discarded %s, corrected the headers of %s",
			usertext.Count(report.Discarded, "damaged section", "damaged sections"),
			usertext.Count(report.Corrected, "record batch", "record batches"))
		if err != nil {
			return report, err
		}
		report.Lost = again.Lost
		report.Offline = again.Offline
		report.Cuts = append(report.Cuts, again.Cuts...)
	}
	damaged, err := damagedLogs(ctx, c, dirs)
	report.Damaged = append([]string{}, damaged...)
	return report, err
}

func printRecovered(c *cli.Context, r *recovered, took time.Duration) {
	for _, name := range r.Damaged {
		note(c, "%s is damaged: klogfs check shows where, and recover --discard-corrupt removes the damage", name)
	}
	isUntouched := !r.hasDamage() && r.Discarded+r.Corrected == 0
	if isUntouched && r.WasClean && len(r.Cuts) == 0 {
		note(c, "there was nothing to recover: the store was shut down cleanly")
	}
	if isUntouched && c.Bool("discard-corrupt") {
		note(c, "there was nothing to discard: no record is damaged")
	}
	note(c, "%s, %s read in %s: %d damaged, %d with lost records, %d offline", usertext.Count(r.Partitions, "partition", "partitions"),
		humanize.IBytes(uint64(r.ReadBytes)), took.Round(time.Millisecond), len(r.Damaged), len(r.Lost), len(r.Offline))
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
	if errors.Is(err, disk.ErrLocked) {
		return recovered{}, fmt.Errorf("%w: if it is mounted, unmount it first", err)
	}
	if err != nil {
		return recovered{}, hint(err)
	}
	if !s.Writable() {
		err := usage("%s belongs to %s, which recovers its logs when it starts: use klogfs check to find damage", dirs[0], ownerName(s))
		return recovered{}, errors.Join(err, s.Close())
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
			report.Discarded += d.Stretches
			report.Corrected += d.Corrected
		}
	}
	if err := s.Close(); err != nil && !errors.Is(err, partition.ErrOffline) {
		return report, err
	}
	return report, nil
}

// recovered is the result of a recovery, and the line of recover --json.
type recovered struct {
	// WasClean is set if the store was shut down cleanly.
	WasClean   bool  `json:"wasClean"`
	Partitions int   `json:"partitions"`
	ReadBytes  int64 `json:"readBytes"`
	// These have the names of partitions. Lost has those that have lost records.
	Damaged []string `json:"damaged"`
	Lost    []string `json:"lost"`
	Offline []string `json:"offline"`
	Cuts    []logCut `json:"cuts"`
	// Corrected counts the record batches with a wrong header.
	Discarded int `json:"discardedSections"`
	Corrected int `json:"correctedBatches"`
}

// logCut is what a recovery has cut off the end of a log.
type logCut struct {
	Partition string `json:"partition"`
	partition.Cut
}

func (r *recovered) hasDamage() bool { return len(r.Damaged)+len(r.Lost)+len(r.Offline) > 0 }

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
	r := recovered{Partitions: len(parts), ReadBytes: all.Bytes, Lost: []string{}, Offline: []string{}, Cuts: []logCut{}}
	for _, p := range parts {
		for _, cut := range p.Cuts() {
			r.Cuts = append(r.Cuts, logCut{p.Name(), cut})
			where := "after"
			if cut.Durable {
				where = "below"
			}
			printLine(c.App.ErrWriter, "klogfs: %s: cut off %s %s the recovery point, with %d complete records, saved in %s",
				p.Name(), humanize.IBytes(uint64(cut.Bytes)), where, cut.Records, cut.File)
		}
		if p.Lost() != nil {
			r.Lost = append(r.Lost, p.Name())
		}
		if p.Offline() != nil {
			r.Offline = append(r.Offline, p.Name())
		}
	}
	return r
}
