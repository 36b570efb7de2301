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
		Usage:     "stand in for a broker: let Kafka's clients use a store or read a backup",
		ArgsUsage: "LOGDIR...|" + bucketForm + " [-- COMMAND...]",
		Description: `  klogfs serve --temporary --topic orders:3 -- make test
  klogfs serve --create --topic prices:3:cleanup.policy=compact /srv/klogfs
  klogfs serve /backup/kafka

Clients can write to a store, which is a log directory of klogfs. A broker's directory or a backup is
only read. COMMAND gets the address in KAFKA_BOOTSTRAP_SERVERS, and klogfs exits with its code.
Only your own user and root can connect, unless you give --users, --insecure or --temporary.`,
		Flags:        serveFlags(),
		OnUsageError: usageError,
		Action:       serveAction,
	}
}

func serveFlags() []cli.Flag {
	general := []cli.Flag{
		boolFlag("temporary", "use a new store that is removed at the end, and a free port"),
		boolFlag("create", "create a store if LOGDIR is missing or empty"),
		&cli.StringSliceFlag{Name: "topic", Usage: "`NAME[:PARTITIONS][:KEY=VALUE]...`: create this topic if it is missing, as in orders:3"},
		boolFlag("read-only", "never write to a store, so that it can be mounted meanwhile"),
		boolFlag("allow-delete", "let clients delete topics, records and groups, also by a setting"),
		boolFlag("daemon", "print the address, and run in the background"),
		&cli.StringFlag{Name: "pid-file", Usage: "keep the process ID in `FILE`"},
	}
	listen := &cli.StringSliceFlag{Name: "listen", Value: cli.NewStringSlice(defaultListen), Usage: "accept clients on `HOST:PORT`"}
	backup := []cli.Flag{
		&cli.StringFlag{Name: "state-dir", Usage: "keep the groups' commits and status.json in `DIR`"},
		onCorruptFlag(),
		acceptLossFlag(),
	}
	return slices.Concat(
		general,
		configFlags(),
		group("Clients", slices.Concat([]cli.Flag{listen}, listenFlags(), []cli.Flag{schemasTopicFlag()})...),
		group("A broker's directory or a backup", append(backup, bucketFlags()...)...),
		group("Monitoring", monitoringFlags()...),
	)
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
