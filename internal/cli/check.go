package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/mirror/verdict"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/partition"
)

// errDamaged is returned when a command has found damage and printed it.
var errDamaged = errors.New("damage found")

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "verify log directories, and tell whether a backup is good",
		ArgsUsage: "LOGDIR...",
		Description: `  klogfs check /var/lib/klogfs
  klogfs check --json /var/lib/kafka/data | jq 'select(.damage)'
  klogfs check --max-age 26h --against kafka://broker:9092 /backup/kafka

Reads every record batch, index and checkpoint. LOGDIR may belong to klogfs or to a
broker, and may be in use. For each problem, the command prints a line with the file, the
position, the cause, and what the next start of klogfs or the broker will do about it.
Lines that begin with "note" are harmless: a killed process or a copy leaves such files,
and the next start repairs or ignores them. Damage is what should never happen: lost records,
or files with wrong contents, even if they can be rebuilt.

The files of a directory in use can disagree for a moment. So the command looks again for up
to 7 seconds, and reports only what it has found each time.

With --json, each object has the fields logDir, partition, file, segment, position,
problem, recovery and damage. An unknown segment or position is -1. --max-age and
--against add a last object with the field verdict.` + exitHelp("check"),
		OnUsageError: usageError,
		Action:       checkAction,
		Flags: append([]cli.Flag{
			boolFlag("json", "print each problem as a JSON object, one per line"),
			boolFlag("quiet", "print only problems, no notes and no summary"),
		}, verdictFlags()...),
	}
}

func checkAction(c *cli.Context) error {
	dirs, err := logDirArgs(c)
	if err != nil {
		return err
	}
	opts, err := verdictOptions(c)
	if err != nil {
		return err
	}
	if err := verdict.RequireLogDirs(disk.OS{}, dirs); err != nil {
		return hint(err)
	}
	if asksForVerdict(c) {
		if err := verdict.RequireOneBackup(disk.OS{}, dirs); err != nil {
			return usage("%v", err)
		}
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	pending := startVerdict(ctx, c, dirs, opts)
	damaged, err := checkFiles(ctx, c, dirs, pending.lend)
	if err != nil {
		stop()
	}
	result := pending.wait()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return hint(err)
	}
	if err := printVerdict(c, result, damaged); err != nil {
		return err
	}
	if damaged {
		return errDamaged
	}
	if asksForVerdict(c) {
		return verdictError(result)
	}
	return nil
}

// checkFiles prints the findings in the files, and their summary. checked is as in check.Options.
func checkFiles(ctx context.Context, c *cli.Context, dirs []string, checked func([]*partition.Log)) (damaged bool, _ error) {
	summary, err := runCheck(ctx, c, dirs, progressLineOf(c).above(c.App.Writer), checked)
	if err != nil {
		return false, err
	}
	if !c.Bool("quiet") {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: checked %s, %s, %s, %s, %s: %s\n",
			plural(summary.Partitions, "partition", "partitions"), plural(summary.Segments, "segment", "segments"),
			plural(int(summary.Batches), "batch", "batches"), plural(int(summary.Records), "record", "records"),
			humanize.IBytes(uint64(summary.Bytes)), found(summary))
	}
	return summary.Damage > 0, nil
}

// found describes the findings in a few words, such as "no damage, 2 notes".
func found(s check.Summary) string {
	damage := "no damage"
	if s.Damage > 0 {
		damage = "damage in " + plural(s.Damage, "place", "places")
	}
	if notes := s.Findings - s.Damage; notes > 0 {
		damage += ", " + plural(notes, "note", "notes")
	}
	return damage
}

func runCheck(ctx context.Context, c *cli.Context, dirs []string, out io.Writer, checked func([]*partition.Log)) (check.Summary, error) {
	progress, done := progressLineOf(c).showStep("check")
	defer done()
	var failed error
	summary, err := check.Run(ctx, dirs, check.Options{
		Progress: progress,
		Checked:  checked,
		Found: func(f check.Finding) {
			if c.Bool("quiet") && !f.Damage {
				return
			}
			if err := printFinding(out, f, c.Bool("json")); err != nil {
				failed = err
			}
		},
	})
	return summary, errors.Join(err, failed)
}

func printFinding(w io.Writer, f check.Finding, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(f)
	}
	kind := "note"
	if f.Damage {
		kind = "damage"
	}
	_, err := fmt.Fprintf(w, "%s: %s: %s; next start: %s\n", kind, placeOf(f), f.Problem, f.Recovery)
	return err
}

// placeOf returns the file of a finding, and the place in it.
func placeOf(f check.Finding) string {
	place := f.Path()
	if f.Position >= 0 {
		place += fmt.Sprintf(" at position %d", f.Position)
	}
	if f.TopicPartition != "" && f.Path() == filepath.Join(f.LogDir, f.File) {
		place += " of " + f.TopicPartition
	}
	return place
}
