// Package cli implements the klogfs commands. A file has the flags, the help text
// and the action of a command, and prints its results. The work is done in other packages. Commands return errors, and only Run turns them into
// messages and exit codes.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/dump"
)

// errUsage is returned when the flags or arguments of a command are wrong.
var errUsage = errors.New("usage")

func usage(format string, a ...any) error {
	return fmt.Errorf("%w: %s", errUsage, fmt.Sprintf(format, a...))
}

func newApp(stdout, stderr io.Writer) *cli.App {
	return &cli.App{
		Name:      "klogfs",
		Usage:     "Apache Kafka's log as a file system",
		Version:   version(),
		Writer:    stdout,
		ErrWriter: stderr,
		Commands: slices.Concat(
			commandGroup("Topics as files", mountCommand(), umountCommand(), followCommand()),
			commandGroup("Look into Kafka", catCommand(), consumeCommand(), produceCommand(), topCommand()),
			commandGroup("Back it up", mirrorCommand(), checkCommand(), historyCommand(), restoreCommand()),
			commandGroup("Stand in for it", serveCommand(), healthCommand()),
			commandGroup("Administer", topicCommand(), groupsCommand(), deleteRecordsCommand(), logDirsCommand()),
			commandGroup("Maintain log directories", dumpLogCommand(), recoverCommand(), cleanCommand(), compactCommand(), warmCommand()),
			commandGroup("Set up", completionCommand(), completeCommand(), serviceConfCommand(), serviceStoreCommand(),
				manCommand(), versionCommand(), helpCommand()),
		),
		Description: `  klogfs mount --create --daemon /srv/klogfs /mnt/log && mkdir /mnt/log/topics/orders
  echo tea >> /mnt/log/orders-0/write
  grep tea /mnt/log/orders-0/time/-1h..

Results go to standard output, and messages to standard error. Each command has its own --help.`,
		Flags:                     []cli.Flag{cli.HelpFlag}, // the library adds it only with its own help command
		DisableSliceFlagSeparator: true,                     // cleanup.policy=compact,delete is one setting

		CommandNotFound: func(*cli.Context, string) {},
		Action:          func(c *cli.Context) error { return writeHelp(c.App, nil) },
		OnUsageError:    usageError,
		ExitErrHandler:  func(*cli.Context, error) {},
	}
}

// Run runs a command line and returns the exit code.
func Run(args []string, stdout, stderr io.Writer) int {
	stderr = protect(stderr)
	if fs.IsChild(args) {
		return exitCode(fs.RunChild(os.Stdin, stdout), "klogfs", stderr)
	}
	if len(args) == 2 && args[1] == daemon.WatcherArgument {
		daemon.Watch(os.Stdin)
		return 0
	}
	if _, err := timelimit.Min(); err != nil {
		return exitCode(err, "klogfs", stderr)
	}
	if helper := mountHelpers[filepath.Base(args[0])]; helper != nil {
		return runHelper(helper, args, stderr)
	}
	return run(newApp(protect(stdout), stderr), args)
}

func run(app *cli.App, args []string) int {
	line := parseLine(app.Commands, args[1:]).withFlagAsCommand(app.Commands).withNamesAsFlags()
	ordered, err := line.flagsFirst()
	switch {
	case err != nil:
	case line.find("help") != nil:
		err = writeHelp(app, line.path)
	default:
		keepSpaces(line.command.Flags)
		line.command.HideHelpCommand = true // or the library would take a directory named help for a command
		app.Metadata = map[string]any{lineKey: line, progressKey: newProgressLine(app.ErrWriter)}
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel() // closes buckets
		err = app.RunContext(ctx, append(args[:1:1], ordered...))
	}
	return exitCode(err, strings.Join(append([]string{app.Name}, line.path...), " "), app.ErrWriter)
}

// exitCode prints err and returns the exit code for it. command is the command that ran,
// for example "klogfs topic create".
func exitCode(err error, command string, stderr io.Writer) int {
	if err == nil {
		return 0
	}
	if reported := (*reportedError)(nil); errors.As(err, &reported) {
		return reported.code
	}
	const longest = 64 << 10 // an error may list many partitions
	message := usertext.Clip(strings.TrimPrefix(location.ShowIn(plainText(err)), errUsage.Error()+": "), longest)
	if errors.Is(err, errUsage) {
		fmt.Fprintf(stderr, "klogfs: %s (see %s --help)\n", message, command)
		return exitUsage
	}
	fmt.Fprintf(stderr, "klogfs: %s\n", message)
	if notStarted, ok := errors.AsType[*daemon.StartError](err); ok {
		return notStarted.Code
	}
	if errors.Is(err, dump.ErrDamaged) || errors.Is(err, errDamaged) {
		return exitDamaged
	}
	if errors.Is(err, errNotGood) || errors.Is(err, errOutage) {
		return exitNotGood
	}
	return exitFailed
}

// reportedError is returned for an exit code that needs no message, for example because another
// run of klogfs has printed its error already.
type reportedError struct{ code int }

func (e *reportedError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

func usageError(_ *cli.Context, err error, _ bool) error { return usage("%v", err) }

// warn prints a warning.
func warn(c *cli.Context, format string, a ...any) {
	fmt.Fprintf(progressLineOf(c), "klogfs: warning: %s\n", usertext.Escape(fmt.Sprintf(format, a...)))
}

// note prints something that the user should know, and that is no problem.
func note(c *cli.Context, format string, a ...any) {
	fmt.Fprintf(progressLineOf(c), "klogfs: %s\n", usertext.Escape(fmt.Sprintf(format, a...)))
}

// boolFlag returns a flag that is off by default. The help text doesn't repeat that.
func boolFlag(name, usage string, aliases ...string) cli.Flag {
	return &cli.BoolFlag{Name: name, Aliases: aliases, Usage: usage, DisableDefaultText: true}
}

// newLogger returns a logger for --log-level and --log-format. The caller must call daemon.FlushLog at the end.
func newLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	log, err := daemon.NewLogger(w, level, format)
	if err != nil {
		return nil, usage("%v", err)
	}
	return log, nil
}

// startDaemon runs a mount command in the background.
func startDaemon(args []string, stderr, success io.Writer) error {
	started, code, err := daemon.Start(args, daemon.MountedPrefix, stderr)
	if code != 0 {
		return &reportedError{code}
	}
	if err == nil {
		fmt.Fprintln(success, started.Line)
	}
	return err
}

// Exit codes.
const (
	exitFailed  = 1 // the command failed
	exitUsage   = 2 // the command line is wrong
	exitDamaged = 3 // the command succeeded, but found damaged data
	exitNotGood = 4 // a backup is old, incomplete or different, or a single run of its mirror has missed records
)

// The exit codes of cat are those of grep.
const (
	exitNothingFound = 1
	exitTrouble      = 2
)

// exitStatus has the meanings of a command's exit codes, by code, or "" for an unused code. The help and the man pages are written
// from it.
type exitStatus []string

var usualStatus = exitStatus{0: "success", exitFailed: "the command failed", exitUsage: "the command line is wrong"}

// exitStatuses has the commands that don't have usualStatus. "" stands for klogfs as a whole.
var exitStatuses = map[string]exitStatus{
	"":         append(withDamage("damaged data was found"), "a backup is old, incomplete or differs"),
	"cat":      {0: "a record was found", exitNothingFound: "no record was found", exitTrouble: "an error occurred"},
	"check":    append(withDamage("there is damage"), "the backup is incomplete, older than --max-age, or differs from --against"),
	"consume":  {0: "success", exitFailed: "the command or klogfs failed, or unread records were deleted", exitUsage: usualStatus[exitUsage]},
	"dump-log": withDamage("there is damage"),
	"mirror":   append(slices.Clip(usualStatus), "", "--once has caught up, but the cluster had deleted records before they were copied"),
	"recover":  withDamage("records that were already synced to disk are damaged or lost"),
	"restore":  withDamage("the backup is damaged"),
}

func withDamage(when string) exitStatus { return append(slices.Clip(usualStatus), when) }
