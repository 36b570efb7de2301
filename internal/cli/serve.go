package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/serve"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

func serveCommand() *cli.Command {
	limits := serve.DefaultLimits
	size := func(n int64) string { return strings.ReplaceAll(humanize.IBytes(uint64(n)), " ", "") }
	return &cli.Command{
		Name:      "serve",
		Usage:     "let Kafka's clients read a broker's disk, a mirror or a store",
		ArgsUsage: "LOGDIR...",
		Description: `Read the disk of a dead broker with any of Kafka's clients:

  klogfs serve /var/lib/kafka/data &
  kcat -b 127.0.0.1:9092 -t orders -e

Serve the disks of several brokers together, and keep the consumers' new offsets:

  klogfs serve --state-dir /var/tmp/offsets /mnt/broker1 /mnt/broker2 /mnt/broker3

Let other machines in:

  klogfs serve --listen backup.example:9093 --tls-cert cert.pem --tls-key key.pem \
    --users users.txt /backup/kafka

Consumers and their groups work as with a broker. Producers are refused. A broker's
directory or a mirror is never changed, and may be in use. A store is locked and gets
the commits, unless --read-only is given.

Without --users, every user of this machine can read all topics, whoever owns the files.

The command runs until it receives SIGINT, SIGTERM or SIGHUP, and then exits with 0.`,
		Flags: append([]cli.Flag{
			boolFlag("read-only", "never write to a store, so that it can be mounted meanwhile"),
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:9092", Usage: "accept clients on `HOST:PORT`; port 0 takes a free one"},
			&cli.StringFlag{Name: "advertise", DefaultText: "the address of --listen", Usage: "tell clients to connect to `HOST:PORT`"},
			&cli.StringFlag{Name: "state-dir", Usage: "keep status.json in `DIR`, and the commits for directories that are only read; without it, these commits end with the process"},
			&cli.StringFlag{Name: "users", Usage: "demand a login with PLAIN or SCRAM; `FILE` has a line NAME=PASSWORD for each user"},
			&cli.StringFlag{Name: "tls-cert", Usage: "speak TLS, with the PEM certificates in `FILE`"},
			&cli.StringFlag{Name: "tls-key", DefaultText: "the file of --tls-cert", Usage: "read the certificate's private key from `FILE`"},
			boolFlag("insecure", "let other machines in without TLS or without a login"),
			onCorruptFlag(),
			&cli.IntFlag{Name: "max-connections", Value: limits.Connections, Usage: "keep at most `N` connections open"},
			&cli.StringFlag{Name: "max-request-size", Value: size(limits.RequestBytes), Usage: "close a connection whose request has more than `BYTES`"},
			&cli.StringFlag{Name: "request-memory", Value: size(limits.Memory), Usage: "the most memory for all large requests and responses together, in `BYTES`"},
			&cli.DurationFlag{Name: "idle-timeout", Value: limits.Idle, Usage: "close a connection after `DURATION` without a request"},
			&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics and status.json over HTTP on `ADDRESS`, for example localhost:9310"},
			&cli.StringFlag{Name: "log-level", Value: "info", Usage: "debug, info, warn or error"},
			&cli.StringFlag{Name: "log-format", Value: "text", Usage: "text or json"},
		}, configFlags()...),
		OnUsageError: usageError,
		Action:       serveAction,
	}
}

func serveAction(c *cli.Context) error {
	dirs, err := logDirArgs(c)
	if err != nil {
		return err
	}
	log, err := newLogger(c.App.ErrWriter, c.String("log-level"), c.String("log-format"))
	if err != nil {
		return err
	}
	defer daemon.FlushLog(log)
	store := logstore.Options{Log: log, ReadOnly: c.Bool("read-only")}
	if store.SkipCorrupt, err = skipsCorrupt(c); err != nil {
		return err
	}
	if store.Config, err = serverConfig(c); err != nil {
		return err
	}
	if err := checkStateDir(c.String("state-dir"), dirs); err != nil {
		return err
	}
	ctx, stop := daemon.UntilSignal(c.Context)
	defer stop()
	// Clients that come while the directories are opened wait, and aren't refused.
	listener, opts, err := listenForClients(c)
	if err != nil {
		return err
	}
	defer listener.Close() //nolint:errcheck // Serve has closed it, or there is another error
	metrics, err := daemon.ListenMetrics(c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.Close()
	stored, err := open.Stored(dirs, c.String("state-dir"), store)
	if err != nil {
		return serveHint(err)
	}
	opts.Log = log
	server := serve.New(stored, opts)
	metrics.HandleJSON("/"+serve.StatusFile, server.StatusJSON)
	metrics.Serve(daemon.Registry(server.Collect), log)
	return errors.Join(runServer(ctx, c, server, listener), stored.Close())
}

// runServer announces the server, and returns once it has stopped.
func runServer(ctx context.Context, c *cli.Context, server *serve.Server, listener *net.TCPListener) error {
	var writing sync.WaitGroup
	defer writing.Wait()
	served, end := context.WithCancel(context.Background())
	defer end()
	if dir := c.String("state-dir"); dir != "" {
		if err := server.WriteStatus(dir); err != nil {
			return serveHint(fmt.Errorf("%w: %w", source.ErrStateDir, err))
		}
		writing.Go(func() { server.KeepStatus(served, dir) })
	}
	announceServer(c, server, listener.Addr().(*net.TCPAddr))
	server.Serve(ctx, listener)
	server.Log.Info("stopped")
	return nil
}

// checkStateDir returns an error if the state directory is in a log directory, where a broker would take it for a partition.
func checkStateDir(stateDir string, dirs []string) error {
	if stateDir == "" {
		return nil
	}
	path, err := disk.Resolve(stateDir)
	if err != nil {
		return fmt.Errorf("--state-dir: %w", err)
	}
	around := logdir.Around(path)
	for _, dir := range dirs {
		if resolved, err := disk.Resolve(dir); err == nil && disk.Within(path, resolved) { // opening it reports the error
			around = dir
		}
	}
	if around != "" {
		return usage("--state-dir %s is in the log directory %s: give a directory outside it", stateDir, around)
	}
	return nil
}

// serveHint adds advice to an error of opening the directories.
func serveHint(err error) error {
	switch locked := errors.Is(err, logstore.ErrLocked); {
	case locked && errors.Is(err, source.ErrStateDir):
		return fmt.Errorf("%w: give each klogfs serve a --state-dir of its own", err)
	case errors.Is(err, source.ErrStateDir):
		return fmt.Errorf("%w: give a directory that this user can write to as --state-dir", err)
	case locked:
		return fmt.Errorf("%w: to serve it beside that process, add --read-only", err)
	case errors.Is(err, os.ErrPermission):
		return hintPermission(err, "add --read-only")
	}
	return hint(err)
}

// announceServer reports that the server is ready: to stderr and to systemd.
func announceServer(c *cli.Context, server *serve.Server, listening *net.TCPAddr) {
	st, out := server.Status(), c.App.ErrWriter
	server.Log.Debug("serving", slog.String("listen", listening.String()), slog.String("version", version()))
	warnOfLeaderless(c, &st)
	switch {
	case !listening.IP.IsLoopback() && server.Users == nil:
		warn(c, "everybody who reaches %s can read all topics; --users demands a login", listening)
	case !listening.IP.IsLoopback() && server.TLS == nil:
		warn(c, "passwords and records cross the network in the clear; --tls-cert encrypts them")
	case server.Users == nil:
		fmt.Fprintln(out, "klogfs: every user of this machine can read all topics; --users demands a login")
	}
	if st.Commits == "" {
		fmt.Fprintln(out, "klogfs: new commits of consumer groups end with this process; --state-dir keeps them")
	}
	try := "kcat -b " + usertext.ShellWord(st.Address)
	if server.TLS != nil || server.Users != nil {
		try += " -X security.protocol=" + st.Protocol
	}
	if server.TLS != nil {
		path, _ := filepath.Abs(c.String("tls-cert")) // it has been read
		try += " -X " + usertext.ShellWord("ssl.ca.location="+path)
	}
	if server.Users != nil {
		try += " -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=NAME -X sasl.password=PASSWORD"
	}
	fmt.Fprintf(out, "klogfs: serving on %s (%s, %s); try %s -L\n",
		st.Address, plural(st.Topics, "topic", "topics"), plural(st.Partitions, "partition", "partitions"), try)
	daemon.NotifyReady(server.Log)
}

func warnOfLeaderless(c *cli.Context, st *serve.Status) {
	const canNotRead, lackCommits, lackRecords = "can't read %s, such as %s: the log above says why",
		"the directories lack %s with commits, such as %s; their groups begin where auto.offset.reset says: add the disks of the other brokers",
		"the directories lack %s, such as %s; consumers wait for them: add the disks of the other brokers"
	found := map[string][]string{}
	for _, name := range st.Leaderless {
		message := lackRecords
		if slices.Contains(st.Offline, name) {
			message = canNotRead
		} else if strings.HasPrefix(name, layout.GroupsTopic+"-") {
			message = lackCommits
		}
		found[message] = append(found[message], name)
	}
	for _, message := range []string{canNotRead, lackRecords, lackCommits} {
		if names := found[message]; len(names) > 0 {
			warn(c, message, plural(len(names), "partition", "partitions"), names[0])
		}
	}
}
