package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket"
	"klogfs/internal/daemon"
	"klogfs/internal/serve"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// serving is a run of klogfs serve.
type serving struct {
	c *cli.Context
	// dirs is empty with --temporary.
	dirs     []string
	isBucket bool
	topics   []wantedTopic
	store    logstore.Options
	// command is nil if the server runs until a signal. It gets the variables, as NAME=VALUE.
	command   *daemon.Command
	variables []string

	log *slog.Logger
	// logOutput is where log writes to.
	logOutput io.Writer
}

// newServing checks the arguments, and the flags for the source. It creates nothing.
func newServing(c *cli.Context) (*serving, error) {
	dirs, command, err := serveArguments(c)
	if err != nil {
		return nil, err
	}
	dirs = location.Addresses(dirs)
	s := &serving{c: c, dirs: dirs, store: logstore.Options{ReadOnly: c.Bool("read-only")}}
	if err := applyTemporary(c); err != nil {
		return nil, err
	}
	if s.isBucket, err = isBucketArg(c, dirs); err != nil {
		return nil, err
	}
	if s.topics, err = wantedTopics(c); err != nil {
		return nil, err
	}
	if s.store.SkipCorrupt, err = skipsCorrupt(c); err != nil {
		return nil, err
	}
	setLossOptions(c, &s.store)
	if s.store.Config, err = serverConfig(c); err != nil {
		return nil, err
	}
	if err := checkStateDir(c.String("state-dir"), dirs); err != nil {
		return nil, err
	}
	switch {
	case c.IsSet("pid-file") && c.String("pid-file") == "":
		err = usage("--pid-file needs the name of a file")
	case len(command) > 0 && c.Bool("daemon"):
		err = usage("--daemon returns at once, and a command keeps klogfs waiting: use only one of them")
	case len(command) > 0:
		s.command, err = daemon.FindCommand(command)
	}
	return s, err
}

// run serves until the command has ended, or until a signal.
func (s *serving) run() error {
	untilSignal := daemon.UntilSignal
	if s.command != nil {
		untilSignal = s.command.UntilSignal
	}
	ctx, stop := untilSignal(s.c.Context)
	defer stop()
	s.c.Context = ctx // a signal ends each wait for a bucket
	if err := s.openLog(); err != nil {
		return err
	}
	pidFile, err := daemon.WritePIDFile(s.c.String("pid-file"))
	if err != nil {
		return err
	}
	err = s.listenAndServe(ctx)
	if err != nil && !daemon.ShowsErrors(s.c.App.ErrWriter, s.logOutput) {
		s.log.Error("stopped with errors", slog.Any("cause", err))
	}
	daemon.FlushLog(s.log)
	return errors.Join(err, pidFile.Remove()) // last, so that a script can wait for it
}

func (s *serving) openLog() (err error) {
	c := s.c
	if s.logOutput, err = daemon.OpenLog(c.String("log-file"), c.Bool("syslog"), c.App.ErrWriter); err != nil {
		return err
	}
	level := c.String("log-level")
	if s.command != nil && s.logOutput == c.App.ErrWriter && !c.IsSet("log-level") { // that is the command's output, too
		level = "warn"
	}
	s.log, err = newLogger(s.logOutput, level, c.String("log-format"))
	s.store.Log = s.log
	return err
}

func (s *serving) listenAndServe(ctx context.Context) error {
	addresses, opts, err := listenOptions(s.c)
	if err != nil {
		return err
	}
	// Clients that come while the directories are opened wait, and aren't refused.
	if err := openPorts(addresses, &opts); err != nil {
		return err
	}
	defer closePorts(&opts)
	metrics, err := daemon.ListenMetrics(s.c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.Close()
	stored, err := s.open()
	if errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return err
	}
	if err := checkRegistrySource(opts.Registry, stored); err != nil {
		return errors.Join(err, stored.Close())
	}
	if err := createWanted(stored, s.topics); err != nil {
		return errors.Join(err, stored.Close())
	}
	opts.Log = s.log
	server := serve.New(stored, opts)
	metrics.HandleJSON("/"+serve.StatusFile, server.StatusJSON)
	collect := server.Collect
	if d, ok := s.store.Disk.(*bucket.Disk); ok {
		collect = d.Metrics(collect)
	}
	metrics.Serve(daemon.Registry(collect), s.log)
	s.variables = append(s.variables, "KAFKA_BOOTSTRAP_SERVERS="+server.Address())
	if url := server.RegistryURL(); url != "" {
		s.variables = append(s.variables, "SCHEMA_REGISTRY_URL="+url)
	}
	return errors.Join(s.serve(ctx, server), stored.Close())
}

func (s *serving) open() (stored source.Stored, err error) {
	if len(s.dirs) == 0 {
		return openTemporary(s.c.String("state-dir"), s.store)
	}
	if s.isBucket {
		stored, err = openStoredBucket(s.c, s.dirs, &s.store)
	} else {
		stored, err = openStoredDirs(s.c, s.dirs, s.store)
	}
	if err != nil {
		return nil, showBuckets(serveHint(err))
	}
	return stored, nil
}

// serve announces the server, and returns once it has stopped.
func (s *serving) serve(ctx context.Context, server *serve.Server) error {
	stopStatus, err := keepStatus(server, s.c.String("state-dir"))
	if err != nil {
		return err
	}
	defer stopStatus()
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { server.Serve(ctx) })
	err = s.await(ctx, server)
	stop()
	running.Wait()
	s.log.Info("stopped")
	return err
}

// await returns when the server is no longer needed.
func (s *serving) await(ctx context.Context, server *serve.Server) error {
	err := server.Ready(ctx)
	if ctx.Err() != nil {
		return nil //nolint:nilerr // a signal has ended the start
	} else if err != nil {
		return err
	}
	if daemon.InBackground() {
		daemon.Detach(s.c.App.ErrWriter, s.logOutput, s.log)
		if err := daemon.NameProcess(); err != nil {
			s.log.Debug("process not renamed to klogfs", slog.Any("cause", err))
		}
	}
	announceServer(s.c, server)
	daemon.NotifyReady(s.log)
	if s.command != nil {
		return s.command.Run(s.variables, s.log)
	}
	<-ctx.Done()
	return nil
}

// keepStatus keeps the status file in a state directory current, until stop is called.
func keepStatus(server *serve.Server, dir string) (stop func(), _ error) {
	if dir == "" {
		return func() {}, nil
	}
	if err := server.WriteStatus(dir); err != nil && !partition.IsFull(err) { // clients can free the disk
		return nil, serveHint(fmt.Errorf("%w: %w", source.ErrStateDir, err))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	writing.Go(func() { server.KeepStatus(ctx, dir) })
	return func() {
		cancel()
		writing.Wait()
	}, nil
}
