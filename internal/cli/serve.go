package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/daemon"
)

func serveCommand() *cli.Command {
	return &cli.Command{
		Name:      "serve",
		Usage:     "let Kafka's clients use a store, or read a broker's disk or a mirror",
		ArgsUsage: "LOGDIR...|" + bucketForm + " [-- COMMAND...]",
		Description: `Give an application a store in place of a broker:

  klogfs serve --create /srv/klogfs &
  echo hello | kcat -b 127.0.0.1:9092 -t greetings -P

Run tests with KAFKA_BOOTSTRAP_SERVERS set, and exit with their code:

  klogfs serve --temporary --topic orders:3 -- go test ./...

Read the disk of a dead broker with any of Kafka's clients:

  klogfs serve /var/lib/kafka/data &
  kcat -b 127.0.0.1:9092 -t orders -e

Consumers and their groups work as with a broker. A store is locked, and also takes
producers, transactions and new topics, unless --read-only is given. To see it as files
meanwhile, use klogfs mount --listen instead. A broker's directory or a mirror is never
changed, and may be in use.

Without --users, every user of this machine can use all topics, whoever owns the files.

Variables such as KLOGFS_LISTEN and KLOGFS_PROPERTY_NUM_PARTITIONS stand for missing flags.

Without COMMAND, klogfs runs until SIGINT, SIGTERM or SIGHUP, and then exits with 0.`,
		Flags: slices.Concat([]cli.Flag{
			boolFlag("read-only", "never write to a store, so that it can be mounted meanwhile"),
			&cli.StringSliceFlag{Name: "listen", Value: cli.NewStringSlice(defaultListen), Usage: "accept clients on each `HOST:PORT`; port 0 takes a free one"},
		}, listenFlags(), []cli.Flag{
			boolFlag("create", "create a new store if LOGDIR is missing or empty"),
			boolFlag("temporary", "instead of LOGDIR, use a new store that is removed at the end, and a free port"),
			&cli.StringSliceFlag{Name: "topic", Usage: "create each missing topic `NAME[:PARTITIONS]`"},
			boolFlag("allow-delete", "let clients delete topics, records and groups of a store"),
			&cli.StringFlag{Name: "state-dir", Usage: "keep status.json in `DIR`, and the commits for directories that are only read; without it, these commits end with the process"},
			onCorruptFlag(),
			schemasTopicFlag(),
			&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics and status.json over HTTP on `ADDRESS`, for example localhost:9310"},
			boolFlag("daemon", "print the address once clients can connect, and run in the background"),
			&cli.StringFlag{Name: "pid-file", Usage: "keep the process ID in `FILE` until the end"},
			&cli.StringFlag{Name: "log-file", Usage: "append log messages to `FILE`"},
			boolFlag("syslog", "without --log-file: send log messages to syslog"),
			&cli.StringFlag{Name: "log-level", Value: "info", Usage: "debug, info, warn or error"},
			&cli.StringFlag{Name: "log-format", Value: "text", Usage: "text or json"},
		}, configFlags(), bucketFlags()),
		OnUsageError: usageError,
		Action:       serveAction,
	}
}

func serveAction(c *cli.Context) error {
	from, err := applyEnvironment(c)
	if err != nil {
		return err
	}
	if c.Bool("daemon") && !daemon.InBackground() {
		return startServer(c)
	}
	warnOfBrokerVariables(c)
	s, err := newServing(c)
	if err != nil {
		return from.explain(err)
	}
	err = from.explain(s.run())
	if s.command == nil || s.command.ExitCode() == 0 {
		return err
	}
	exitCode(err, c.Command.HelpName, c.App.ErrWriter) // it is printed, but the command's failure comes first
	return &reportedError{s.command.ExitCode()}
}

// startServer runs this command line in the background, and prints the address once clients can connect.
func startServer(c *cli.Context) error {
	started, code, err := daemon.Start(os.Args, servingPrefix, c.App.ErrWriter)
	if code != 0 {
		return &reportedError{code}
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(c.App.ErrWriter, started.Line)
	if c.String("pid-file") == "" {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: kill %d stops the server\n", started.Process.Pid)
	}
	if _, err := fmt.Fprintln(c.App.Writer, announcedAddress(started.Line)); err != nil {
		return errors.Join(err, started.Process.Signal(os.Interrupt)) // the caller takes the start for failed
	}
	return nil
}
