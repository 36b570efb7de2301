package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/daemon"
	"klogfs/internal/serve"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

func serveCommand() *cli.Command {
	return &cli.Command{
		Name:      "serve",
		Usage:     "let Kafka's clients use a store, or read a broker's disk or a mirror",
		ArgsUsage: "LOGDIR...|" + bucketForm,
		Description: `Give an application a store in place of a broker:

  klogfs serve --create /srv/klogfs &
  echo hello | kcat -b 127.0.0.1:9092 -t greetings -P

Read the disk of a dead broker with any of Kafka's clients:

  klogfs serve /var/lib/kafka/data &
  kcat -b 127.0.0.1:9092 -t orders -e

Serve the disks of several brokers together, and keep the consumers' new offsets:

  klogfs serve --state-dir /var/tmp/offsets /mnt/broker1 /mnt/broker2 /mnt/broker3

Let other machines in:

  klogfs serve --listen backup.example:9093 --tls-cert cert.pem --tls-key key.pem \
    --users users.txt /backup/kafka

Consumers and their groups work as with a broker. A store is locked, and also takes
producers, transactions and new topics, unless --read-only is given. To see it as files
meanwhile, use klogfs mount --listen instead. A broker's directory or a mirror is never
changed, and may be in use.

Without --users, every user of this machine can use all topics, whoever owns the files.

The command runs until it receives SIGINT, SIGTERM or SIGHUP, and then exits with 0.`,
		Flags: slices.Concat([]cli.Flag{
			boolFlag("read-only", "never write to a store, so that it can be mounted meanwhile"),
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:9092", Usage: "accept clients on `HOST:PORT`; port 0 takes a free one"},
		}, listenFlags(), []cli.Flag{
			boolFlag("create", "create a new store if LOGDIR is missing or empty"),
			boolFlag("allow-delete", "let clients delete topics, records and groups of a store"),
			&cli.StringFlag{Name: "state-dir", Usage: "keep status.json in `DIR`, and the commits for directories that are only read; without it, these commits end with the process"},
			onCorruptFlag(),
			&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics and status.json over HTTP on `ADDRESS`, for example localhost:9310"},
			&cli.StringFlag{Name: "log-level", Value: "info", Usage: "debug, info, warn or error"},
			&cli.StringFlag{Name: "log-format", Value: "text", Usage: "text or json"},
		}, configFlags(), bucketFlags()),
		OnUsageError: usageError,
		Action:       serveAction,
	}
}

func serveAction(c *cli.Context) error {
	dirs, err := logDirArgs(c)
	if err != nil {
		return err
	}
	isBucket, err := isBucketArg(c, dirs)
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
	address, opts, err := listenOptions(c)
	if err != nil {
		return err
	}
	// Clients that come while the directories are opened wait, and aren't refused.
	listener, err := listenForClients(address, &opts)
	if err != nil {
		return err
	}
	defer listener.Close() //nolint:errcheck // Serve has closed it, or there is another error
	metrics, err := daemon.ListenMetrics(c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.Close()
	openStored := openStoredDirs
	if isBucket {
		openStored = openStoredBucket
	}
	c.Context = ctx // a signal ends each wait for a bucket
	stored, err := openStored(c, dirs, store)
	if errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return showBuckets(serveHint(err))
	}
	opts.Log = log
	server := serve.New(stored, opts)
	metrics.HandleJSON("/"+serve.StatusFile, server.StatusJSON)
	metrics.Serve(daemon.Registry(server.Collect), log)
	return errors.Join(runServer(ctx, c, server, listener), stored.Close())
}

func openStoredDirs(c *cli.Context, dirs []string, opts logstore.Options) (source.Stored, error) {
	if err := createStore(c, dirs, opts.Log); err != nil {
		return nil, err
	}
	stored, err := open.Stored(dirs, c.String("state-dir"), opts)
	return stored, hintCreate(err, dirs)
}

// openStoredBucket opens a backup in a bucket, and follows its mirror.
func openStoredBucket(c *cli.Context, dirs []string, opts logstore.Options) (source.Stored, error) {
	if c.Bool("create") {
		return nil, usage("--create needs a directory: only klogfs mirror writes to a bucket")
	}
	d, err := openBucket(c, dirs[0], true, opts.Log)
	if err != nil {
		return nil, err
	}
	opts.Disk = d
	opts.ReadOnly = true
	return open.Stored([]string{d.Dir()}, c.String("state-dir"), opts)
}

// createStore creates the directories that --create asks for. A service does without that flag, so that a disk that isn't
// mounted doesn't become an empty store.
func createStore(c *cli.Context, dirs []string, log *slog.Logger) error {
	if c.Bool("create") && c.Bool("read-only") {
		return usage("--create writes a store: don't use it with --read-only")
	}
	if !c.Bool("create") || !slices.ContainsFunc(dirs, isUnused) {
		return nil
	}
	if err := checkParents(dirs); err != nil {
		return err
	}
	store, err := logstore.Open(dirs, logstore.Options{Log: log, ByHand: true})
	if err != nil {
		return err
	}
	announceNew(c.App.ErrWriter, store)
	return store.Close()
}

// isUnused reports whether a directory is missing or empty.
func isUnused(dir string) bool {
	names, err := os.ReadDir(dir)
	names = slices.DeleteFunc(names, func(name os.DirEntry) bool { return name.Name() == "lost+found" })
	return errors.Is(err, os.ErrNotExist) || err == nil && len(names) == 0
}

func hintCreate(err error, dirs []string) error {
	if (errors.Is(err, logstore.ErrNotLogDir) || errors.Is(err, os.ErrNotExist)) && slices.ContainsFunc(dirs, isUnused) {
		return fmt.Errorf("%w; --create makes a new store there", err)
	}
	return err
}

// runServer announces the server, and returns once it has stopped.
func runServer(ctx context.Context, c *cli.Context, server *serve.Server, listener *net.TCPListener) error {
	var writing sync.WaitGroup
	defer writing.Wait()
	served, end := context.WithCancel(context.Background())
	defer end()
	if dir := c.String("state-dir"); dir != "" {
		if err := server.WriteStatus(dir); err != nil && !partition.IsFull(err) { // clients can free the disk
			return serveHint(fmt.Errorf("%w: %w", source.ErrStateDir, err))
		}
		writing.Go(func() { server.KeepStatus(served, dir) })
	}
	announceServer(c, server, listener.Addr().(*net.TCPAddr))
	daemon.NotifyReady(server.Log)
	server.Serve(ctx)
	server.Log.Info("stopped")
	return nil
}

// checkStateDir returns an error if the state directory is in a log directory, where a broker would take it for a partition.
func checkStateDir(stateDir string, dirs []string) error {
	if stateDir == "" {
		return nil
	}
	if location.IsBucket(stateDir) {
		return usage("--state-dir takes a directory, not a bucket")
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
