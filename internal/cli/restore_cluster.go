package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/location"
	"klogfs/internal/base/system"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/daemon"
	"klogfs/logstore/disk"
)

func restoreIntoCluster(ctx context.Context, c *cli.Context, opts restore.Options, asOf string) (err error) {
	begun, out := time.Now(), progressLineOf(c)
	running, err := runningOptions(c, opts.Until)
	if err != nil {
		return err
	}
	if err := resolveBackup(opts.Backup); err != nil {
		return err
	}
	stateDir, err := restoreStateDir(c, opts.Backup)
	if err != nil {
		return err
	}
	target, err := clientAt(c, c.Args().Get(1))
	if err != nil {
		return err
	}
	if opts.Medium.IsBucket() {
		running.IsDownloading = func() bool { return opts.Medium.Bucket().State().(*bucket.Disk).IsBusy() }
	}
	running.ToolArguments = target.toolArguments()
	client, err := dialCluster(ctx, c, slog.New(slog.NewTextHandler(out, nil)))
	if err != nil {
		return restoreError(c, err)
	}
	defer client.Close()
	client.OnQuota(out.warnOfQuota)
	opts.Schemas, err = restoreSchemaOptions(c, out, client.ID())
	if err != nil {
		return err
	}
	daemon.CollectSooner()
	openJournal := replay.OpenJournal
	if running.CatchUp {
		openJournal = replay.OpenMove
	}
	journal, err := openJournal(stateDir, client.ID(), restoreSelection(c, &opts), running.DryRun)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, journal.Close()) }()
	if err := journal.UseState(asOf); err != nil {
		return err
	}
	if journal.Resumes {
		printLine(out, "klogfs: going on with the restore in %s", usertext.ShellPath(journal.Dir))
		noteEarlierTimes(c, journal, running.Since, opts.Until)
	}
	asForDisks := opts.Progress
	running.Cluster, opts.Progress = client, func(step string) (func(done, total int64), func()) {
		if step == restore.StepWait {
			return asForDisks(step)
		}
		return out.showOrLogStep(step)
	}
	return runRestoreRound(ctx, c, opts, running, journal, begun)
}

// runRestoreRound restores into a running cluster, and prints the result.
func runRestoreRound(
	ctx context.Context, c *cli.Context, opts restore.Options, running restore.RunningOptions, journal *replay.Journal, begun time.Time,
) error {
	resumed := journal.Resumes
	report, err := restore.IntoCluster(ctx, opts, running, journal)
	if !resumed && journal.Continues {
		noteEarlierTimes(c, journal, running.Since, opts.Until)
	}
	var unmoved, printing error
	if report != nil {
		printing = printRound(c, report, journal, time.Since(begun))
		if err == nil {
			unmoved = checkMove(ctx, c, report, journal)
		}
		printing = errors.Join(printing, printOutcome(c, report, journal, err == nil && unmoved == nil))
		if running.DryRun {
			return cmp.Or(printing, err, unmoved)
		}
	}
	if err != nil {
		isUnfinished := journal.HasBegun() && !running.DryRun
		if isUnfinished && dependsOnClock(c, "as-of") {
			warn(c, "to go on with the same state, give --as-of %s", journal.AsOf)
		}
		return clusterRestoreError(c, err, isUnfinished)
	}
	if err := journal.Finish(); err != nil {
		return err
	}
	err = cmp.Or(skippedDamage(&report.Backup), unmoved, printing)
	if err == nil && running.Final {
		printMoved(progressLineOf(c), report)
	}
	if replacesCluster(&opts, report, journal) {
		printBackUp(progressLineOf(c), clusterArguments(c))
	}
	return err
}

// resolveBackup replaces the directories of a backup by their real paths, by which a journal knows them.
func resolveBackup(dirs []string) (err error) {
	for i, dir := range dirs {
		if location.IsBucket(dir) {
			continue // its address names it
		}
		if dirs[i], err = realPath(dir); err != nil {
			return err
		}
	}
	return nil
}

// realPath returns the one name of a directory, whatever links lead to it, and in whatever case the user has typed it.
func realPath(dir string) (string, error) {
	resolved, err := disk.Resolve(dir)
	if err != nil {
		return "", err
	}
	return system.StoredCase(resolved), nil
}

// runningOptions parses the flags for a running cluster.
func runningOptions(c *cli.Context, until *int64) (opts restore.RunningOptions, err error) {
	replicas := c.Int("replication-factor")
	opts.Options = replay.Options{Append: c.Bool("append"), DryRun: c.Bool("dry-run"), Replicas: int16(replicas), Timeout: c.Duration("timeout")}
	opts.Arguments = clusterArguments(c)
	if c.IsSet("replication-factor") && (replicas < 1 || replicas > math.MaxInt16) {
		return opts, usage("--replication-factor %d is not between 1 and %d", replicas, math.MaxInt16)
	}
	if opts.Timeout <= 0 {
		return opts, usage("--timeout %v is not above 0", opts.Timeout)
	}
	if c.IsSet("since") {
		since, err := timeFlag(c, "since", time.Now())
		if opts.Since = &since; err != nil {
			return opts, err
		}
		if until != nil && since > *until {
			return opts, usage("--since %s is after --until %s", c.String("since"), c.String("until"))
		}
	}
	if err := setMoveOptions(c, &opts); err != nil {
		return opts, err
	}
	opts.Rate, err = rateFlag(c)
	return opts, err
}

// restoreStateDir returns the directory for the journals.
func restoreStateDir(c *cli.Context, backup []string) (string, error) {
	dir := c.String("state-dir")
	if base := os.Getenv("XDG_STATE_HOME"); dir == "" && filepath.IsAbs(base) {
		dir = filepath.Join(base, "klogfs", "restore")
	} else if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", usage("%v: give --state-dir", err)
		}
		dir = filepath.Join(home, ".local", "state", "klogfs", "restore")
	}
	if location.IsBucket(dir) {
		return "", usage("--state-dir takes a directory, not a bucket")
	}
	real, err := realPath(dir)
	if err != nil {
		return "", fmt.Errorf("%w: give another --state-dir", err)
	}
	if slices.ContainsFunc(backup, func(backup string) bool { return disk.Within(real, location.Show(backup)) }) {
		return "", usage("%s is within the backup, which is never written to: give another --state-dir", usertext.ShellPath(dir))
	}
	return real, nil
}

// restoreSelection returns the arguments that say what is restored. Two commands with the same ones are the same restore.
func restoreSelection(c *cli.Context, opts *restore.Options) string {
	var flags []string
	add := func(flag string, values ...string) {
		for _, value := range values {
			flags = append(flags, fmt.Sprintf(" --%s %s", flag, usertext.ShellWord(value)))
		}
	}
	add("topic", opts.Topics.Include...)
	add("exclude", opts.Topics.Exclude...)
	for old, name := range opts.Rename {
		add("rename", old+"="+name)
	}
	for _, flag := range []string{"since", "until"} {
		if c.IsSet(flag) {
			add(flag, c.String(flag))
		}
	}
	slices.Sort(flags)
	return usertext.ShellPath(location.Join(opts.Backup)) + strings.Join(flags, "")
}

// clusterArguments returns the arguments with which another command reaches the same cluster.
func clusterArguments(c *cli.Context) string {
	return usertext.ShellWord(c.Args().Get(1)) + loginArguments(c)
}

// loginArguments returns the flags with which this command reaches its cluster, each after a space.
func loginArguments(c *cli.Context) (words string) {
	if c.IsSet("command-config") {
		words += " --command-config " + usertext.ShellPath(c.String("command-config"))
	}
	if c.IsSet("proxy") {
		words += " --proxy URL" // it may have a password
	}
	for _, rule := range trimmedValues(c, "connect-to") {
		words += " --connect-to " + usertext.ShellWord(rule)
	}
	return words
}

// toolArguments returns the arguments with which Kafka's own tools reach the cluster.
func (c *clusterClient) toolArguments() string {
	words := "--bootstrap-server " + usertext.ShellWord(strings.Join(c.brokers, ","))
	if c.file.Name != "" {
		words += " --command-config " + usertext.ShellPath(c.file.Name)
	}
	return words
}

// clusterRestoreError adds advice to an error. begun is set if the cluster may have been changed.
func clusterRestoreError(c *cli.Context, err error, begun bool) error {
	switch {
	case errors.As(err, new(*replay.RefusalError)):
		return err
	case !begun:
		return restoreError(c, err)
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted: the same command goes on")
	case isUnskippable(c, err):
		return fmt.Errorf("%w: %w; the restore is unfinished", errDamaged, err)
	case errors.Is(err, restore.ErrDamaged):
		return fmt.Errorf("%w: the restore is unfinished, and goes on with --on-corrupt skip", errDamaged)
	case batch.IsCorruption(err), errors.Is(err, format.ErrDamaged):
		return fmt.Errorf("%w: %w; the restore is unfinished, and goes on with --on-corrupt skip", errDamaged, err)
	}
	return fmt.Errorf("%w; the restore is unfinished, and the same command goes on", err)
}
