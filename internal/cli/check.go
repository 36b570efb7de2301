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
	"slices"
	"strings"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/verdict"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/check"
	"klogfs/logstore/partition"
)

// errDamaged is returned when a command has found damage and printed it.
var errDamaged = errors.New("damage found")

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "verify log directories, and tell whether a backup is good",
		ArgsUsage: "LOGDIR...|" + bucketForm,
		Description: `  klogfs check /var/lib/kafka/data
  klogfs check --topic 'orders*' s3://backups/prod
  klogfs check --max-age 26h --against kafka://broker:9092 /backup/kafka

Reads every record batch, index and checkpoint, and prints a line for each problem. Lines that begin
with "note" are harmless. LOGDIR may belong to a store, a mirror or a broker, and may be in use.
The command changes nothing.`,
		OnUsageError: usageError,
		Action:       checkAction,
		Flags: slices.Concat(
			group("Select", topicsFlag("check"), boolFlag("quick", "look only for missing files or objects")),
			group("Output", jsonFlag("problem, and for the verdict"), boolFlag("quiet", "print only problems, no notes and no summary")),
			verdictFlags(),
			bucketFlags(),
		),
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
	from, err := newBackupSource(c, dirs, checkCacheBytes)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	printer := &findingPrinter{c: c, out: progressLineOf(c).above(c.App.Writer), topics: newCheckedTopics(opts.Topics)}
	err = checkBackup(ctx, c, from, opts, printer)
	err = from.reportIfDamage(err, printer.print)
	if err == nil && printer.Damage > 0 {
		err = cmp.Or(printer.err, errDamaged)
	}
	return err
}

// checkBackup prints the findings and the verdict. It returns no error for damage that it has printed.
func checkBackup(ctx context.Context, c *cli.Context, unopened *backupSource, opts verdict.Options, printer *findingPrinter) error {
	from, err := unopened.open(ctx, c)
	if err != nil {
		return err
	}
	defer from.close()
	if err := from.warnOfNewerObjects(ctx, c); err != nil {
		return err
	}
	if err := from.RequireLogDirs(from.dirs); err != nil {
		return hint(cmp.Or(from.Failure(), err))
	}
	if asksForVerdict(c) {
		if err := from.RequireOneBackup(from.dirs); err != nil {
			return usage("%v", err)
		}
	}
	if err := checkUnmerged(c, from, printer.topics); err != nil {
		return hint(err)
	}
	incomplete := checkComplete(c, from, printer.topics) // before the logs are read
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pending := startVerdict(ctx, c, from, opts)
	err = checkFiles(ctx, c, from, printer, pending.lend)
	if err != nil {
		cancel()
	}
	result := pending.wait()
	if err := cmp.Or(err, ctx.Err(), from.Failure()); err != nil {
		return hint(err)
	}
	if printer.Damage == 0 { // otherwise the check has met it, too
		from.reportDamagedFiles(printer.print)
		for _, f := range result.damage {
			printer.print(f)
		}
	}
	if !asksForVerdict(c) && printer.Damage == 0 && incomplete == nil { // a verdict has this among its problems
		if err := printer.topics.requireMatches(); err != nil {
			return err
		}
	}
	if err := printVerdict(c, result, printer.Damage > 0); err != nil {
		return err
	}
	switch {
	case printer.Damage > 0:
		return nil
	case asksForVerdict(c):
		return verdictError(result)
	}
	return incomplete
}

// checkComplete returns an error if a mirror has never had all of a checked topic.
func checkComplete(c *cli.Context, from *backupSource, topics *checkedTopics) error {
	if c.Bool("accept-loss") {
		return nil
	}
	if err := from.RequireComplete(from.dirs, topics.has); err != nil {
		return notGoodError{err}
	}
	return nil
}

// checkUnmerged returns an error if a copy has merged some of the topics, and warns if it may have.
func checkUnmerged(c *cli.Context, from *backupSource, topics *checkedTopics) error {
	if from.IsBucket() {
		return nil
	}
	warnings, err := from.RequireUnmerged(from.dirs, topics.has)
	for _, warning := range warnings {
		warn(c, "%s", warning)
	}
	return err
}

// checkFiles prints the findings in the files, and their summary. checked is as in check.Options.
func checkFiles(ctx context.Context, c *cli.Context, from *backupSource, printer *findingPrinter, checked func([]*partition.Log)) error {
	summary, err := runCheck(ctx, c, from, printer, checked)
	if err == nil {
		err = checkSetAside(ctx, c, from, printer)
	}
	if err := cmp.Or(from.Failure(), err, printer.err); err != nil || c.Bool("quiet") {
		return err
	}
	what := []string{usertext.Count(summary.Partitions, "partition", "partitions"), usertext.Count(summary.Segments, "segment", "segments")}
	size := humanize.IBytes(uint64(summary.Bytes))
	if c.Bool("quick") {
		what = append(what, "but not the records in their "+size)
	} else {
		what = append(what, usertext.Count(summary.Batches, "batch", "batches"), usertext.Count(summary.Records, "record", "records"), size)
	}
	note(c, "checked %s%s: %s", printer.topics.scope(), strings.Join(what, ", "), found(printer.Summary))
	return nil
}

// found describes the findings in a few words, such as "no damage, 2 notes".
func found(s check.Summary) string {
	damage := "no damage"
	if s.Damage > 0 {
		damage = "damage in " + usertext.Count(s.Damage, "place", "places")
	}
	if notes := s.Findings - s.Damage; notes > 0 {
		damage += ", " + usertext.Count(notes, "note", "notes")
	}
	return damage
}

func runCheck(
	ctx context.Context, c *cli.Context, from *backupSource, printer *findingPrinter, checked func([]*partition.Log),
) (check.Summary, error) {
	report := printer.print
	progress, done := progressLineOf(c).showStep("check")
	defer done()
	if err := from.verifyObjects(ctx, c.Bool("accept-loss"), report); err != nil {
		return check.Summary{}, err
	}
	summary, err := check.Run(ctx, from.dirs, check.Options{
		Disk:     from.Disk(),
		Quick:    c.Bool("quick"),
		Progress: progress,
		Topics:   printer.topics.has,
		Checked: func(logs []*partition.Log) {
			printer.topics.addLogs(logs)
			checked(logs)
		},
		Found: func(f check.Finding) {
			if from.Failure() == nil { // an outage makes intact files look damaged
				report(f)
			}
		},
	})
	if from.IsBucket() { // only a verdict would read status.json, which needs an object in a directory that was set aside
		from.ReadMirror(from.dirs[0])
	}
	from.reportDamagedFiles(report)
	summary.Partitions = printer.topics.partitions
	return summary, err
}

// findingPrinter prints findings, and counts them in its summary.
type findingPrinter struct {
	check.Summary
	c      *cli.Context
	out    io.Writer
	topics *checkedTopics
	err    error
}

func (p *findingPrinter) print(f check.Finding) {
	if !p.topics.admit(&f) {
		return
	}
	p.Findings++
	if f.Damage {
		p.Damage++
	}
	if f.Damage || !p.c.Bool("quiet") {
		p.err = cmp.Or(p.err, printFinding(p.out, f, p.c.Bool("json")))
	}
}

func printFinding(w io.Writer, f check.Finding, asJSON bool) error {
	f.Problem = location.ShowIn(f.Problem)
	if asJSON {
		f.LogDir = location.Show(f.LogDir)
		return json.NewEncoder(w).Encode(f)
	}
	kind := "note"
	if f.Damage {
		kind = "damage"
	}
	line := fmt.Sprintf("%s: %s: %s; next start: %s", kind, placeOf(f), f.Problem, f.Recovery)
	_, err := fmt.Fprintln(w, usertext.Escape(line))
	return err
}

// placeOf returns the file of a finding, and the place in it.
func placeOf(f check.Finding) string {
	place := location.Show(f.Path())
	if f.Position >= 0 {
		place += fmt.Sprintf(" at position %d", f.Position)
	}
	if f.TopicPartition != "" && f.Path() == filepath.Join(f.LogDir, f.File) {
		place += " of " + f.TopicPartition
	}
	return place
}
