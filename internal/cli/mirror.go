package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/mirror"
	"klogfs/internal/base/location"
	"klogfs/internal/base/metric"
	"klogfs/internal/base/system"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

func mirrorCommand() *cli.Command {
	return &cli.Command{
		Name:      "mirror",
		Usage:     "back up a Kafka cluster: copy its logs, byte for byte",
		ArgsUsage: "kafka://HOST:PORT BACKUP",
		Description: `  klogfs mirror kafka://broker:9092 /backup/kafka
  klogfs mirror --once --keep forever --topic 'orders*' kafka://broker:9092 archive
  klogfs mirror --once kafka://broker:9092 s3://backups/kafka

BACKUP is a directory or ` + bucketForm + `. It gets the cluster's offsets, timestamps, transactions
and groups. The command continues where it stopped, and without --once runs until it is interrupted.
To upload a backup to a bucket, give its directory instead of the cluster.`,
		Flags:        mirrorFlags(),
		OnUsageError: usageError,
		Action:       mirrorAction,
	}
}

func mirrorFlags() []cli.Flag {
	return slices.Concat(
		group("Select",
			topicsFlag("copy"),
			&cli.StringSliceFlag{Name: "exclude", Usage: "leave out the topics that match `GLOB`; may be repeated"},
			boolFlag("allow-missing-settings", "succeed without topic settings that the cluster withholds"),
		),
		group("Keep (each default is the last run's value)",
			&cli.StringFlag{
				Name: "keep", DefaultText: "at first cluster",
				Usage: "`cluster|forever|DURATION`: keep records as the cluster does, for ever, or up to that age",
			},
			setAsideFlag(),
			&cli.StringFlag{Name: "history", DefaultText: "at first 7d", Usage: "keep a bucket's states for `DURATION`"},
		),
		group("Don't wait for the time of --set-aside",
			boolFlag("keep-now", "apply a shorter --keep at once"),
			&cli.StringSliceFlag{Name: "compact-now", Usage: "compact newly compacted topics that match `GLOB`"},
		),
		group("Run",
			boolFlag("once", "stop when all is copied that the cluster had at the start"),
			&cli.DurationFlag{Name: "timeout", Value: 2 * time.Minute, Usage: "with --once: fail if stuck for `DURATION`"},
			&cli.StringFlag{Name: "rate", Usage: "fetch at most `BYTES` a second, such as 50MB"},
		),
		group("Output",
			boolFlag("json", "with --once: print the result as a line of JSON"),
			boolFlag("quiet", "print only problems"),
			&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics on `ADDRESS`, such as localhost:9309"},
			&cli.StringFlag{Name: "log-level", Value: "info", Usage: "`LEVEL`: the least severe messages to log: debug, info, warn or error"},
			&cli.StringFlag{Name: "log-format", Value: "text", Usage: "`FORMAT`: write log messages as text or json"},
		),
		bucketWriterFlags(),
		loginFlags(),
	)
}

// checkMirrorSource returns advice if a mirror into a directory is to copy something else than a cluster.
func checkMirrorSource(c *cli.Context) error {
	from := c.Args().First()
	if open.IsCluster(from) {
		return nil
	}
	if location.IsBucket(from) {
		return usage("mirror copies a cluster, not a bucket: klogfs restore makes log directories of a bucket")
	}
	if info, err := os.Stat(from); err == nil && info.IsDir() {
		return usage("mirror copies a cluster, but %s is a directory: serve it with klogfs serve, and give that kafka://HOST:PORT; "+
			"or mount it, and copy raw/ with rsync, as docs/store.md shows", usertext.ShellPath(from))
	}
	return nil // the address is parsed later
}

func mirrorAction(c *cli.Context) error {
	if err := system.CheckMirror(); err != nil {
		return err
	}
	dir := c.Args().Get(1)
	if c.NArg() == 2 && open.IsCluster(dir) {
		return usage("mirror needs kafka://HOST:PORT and DIR, and writes to no cluster: klogfs restore fills a cluster from a backup")
	}
	if c.NArg() != 2 || dir == "" {
		return usage("mirror needs kafka://HOST:PORT and DIR")
	}
	if location.IsBucket(dir) && !open.IsCluster(c.Args().First()) {
		return uploadAction(c)
	}
	opts, keep, err := mirrorOptions(c)
	if err := cmp.Or(err, checkMirrorSource(c), checkMirrorTarget(c, dir)); err != nil {
		return err
	}
	if c.Bool("json") && !opts.Once {
		return usage("--json needs --once: a mirror that keeps running writes status.json, and takes --log-format json")
	}
	return mirrorCluster(c, dir, opts, keep)
}

// mirrorCluster runs a mirror into a directory or a bucket.
func mirrorCluster(c *cli.Context, dir string, opts mirror.Options, keep *layout.Keep) (err error) {
	storeOpts := logstore.MirrorOptions{Keep: keep, KeepNow: c.Bool("keep-now")}
	if storeOpts.SetAside, err = setAsideTime(c); err != nil {
		return err
	}
	out := progressLineOf(c)
	if opts.Log, err = newLogger(out, mirrorLogLevel(c), c.String("log-format")); err != nil {
		return err
	}
	defer daemon.FlushLog(opts.Log)
	metrics, err := daemon.ListenMetrics(c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.Close()
	ctx, stop := daemon.UntilSignal(c.Context)
	defer stop()

	client, bucket, err := connectMirror(ctx, c, opts.Log)
	if err != nil {
		return mirrorError(c, err)
	}
	defer client.Close()
	logQuota := quota.LogTo(opts.Log)
	client.OnQuota(func(s quota.Status) {
		out.quotas.note(s)
		if !opts.Quiet {
			logQuota(s)
		}
	})
	var running atomic.Pointer[mirror.Mirror]
	metrics.Serve(daemon.Registry(func(to metric.To) {
		if m := running.Load(); m != nil {
			m.Status().Collect(to)
		}
	}), opts.Log)
	storeOpts.ClusterID = client.ID()
	storeOpts.Log = opts.Log
	var missed []string // a full disk can make one run use several mirrors
	follow := func(store *logstore.Mirror, closeStore func() error) error {
		daemon.NotifyReady(opts.Log)
		m := mirror.New(client, store, opts)
		running.Store(m)
		defer running.Store(nil)
		err := runMirror(ctx, out, m, opts, closeStore)
		missed = append(missed, m.MissedTopics()...)
		if err == nil && c.Bool("json") {
			err = printJSON(c, newMirrorResult(m))
		}
		return cmp.Or(err, missedError(missed))
	}
	if bucket != nil {
		opts.Bucket = bucket
		return mirrorError(c, withBucketStore(ctx, bucket, storeOpts, follow))
	}
	daemon.AddProcessors()
	daemon.CollectSooner()
	return mirrorError(c, retryIfFull(ctx, opts.Log, func() error {
		store, err := logstore.OpenMirror(dir, storeOpts)
		if err != nil {
			return err
		}
		return follow(store, store.Close)
	}))
}

// missedError returns the error of a single run that has caught up, but has missed records of some topics. It is nil without topics.
func missedError(topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	slices.Sort(topics)
	names := usertext.Summary(slices.Compact(topics))
	return notGoodError{fmt.Errorf("the cluster has deleted records of %s before they were copied: "+
		"mirror more often, raise the retention, or exclude the topic", names)}
}

// runMirror runs a mirror, shows its progress, and closes its store.
func runMirror(ctx context.Context, out *progressLine, m *mirror.Mirror, opts mirror.Options, closeStore func() error) error {
	run := func() error {
		err := m.Run(ctx)
		closing := closeStore()
		if errors.Is(err, context.Canceled) {
			return cmp.Or(closing, err)
		}
		return cmp.Or(err, closing)
	}
	if opts.Quiet {
		return run()
	}
	return showMirror(out, m, opts.Once, run)
}

// checkMirrorTarget returns an error if the flags don't fit the target, or a directory can't be one.
func checkMirrorTarget(c *cli.Context, target string) error {
	if location.IsBucket(target) {
		return nil
	}
	return cmp.Or(refuseBucketWriterFlags(c), checkNotMounts([]string{target}), checkParents([]string{target}))
}

func mirrorLogLevel(c *cli.Context) string {
	if c.Bool("quiet") && !c.IsSet("log-level") {
		return "warn"
	}
	return c.String("log-level")
}

func dialCluster(ctx context.Context, c *cli.Context, log *slog.Logger) (*cluster.Client, error) {
	client, err := clusterToDial(c, log)
	if err != nil {
		return nil, err
	}
	return cluster.Dial(ctx, client.brokers, client.login)
}

// clusterToDial checks the address and the flags for logging in.
func clusterToDial(c *cli.Context, log *slog.Logger) (*clusterClient, error) {
	client, err := loggedInClient(c, log)
	if err == nil && client == nil {
		_, err := cluster.ParseAddress(c.Args().First())
		return nil, usage("%v", err)
	}
	return client, err
}

// mirrorOptions parses the flags. keep is nil without --keep.
func mirrorOptions(c *cli.Context) (opts mirror.Options, keep *layout.Keep, err error) {
	opts = mirror.Options{
		Once: c.Bool("once"), Timeout: c.Duration("timeout"), Quiet: c.Bool("quiet"), AllowMissingSettings: c.Bool("allow-missing-settings"),
	}
	opts.RestoreTarget = restoreTarget(c)
	if opts.Topics, err = topicSelection(c); err != nil {
		return opts, nil, err
	}
	if opts.Timeout <= 0 {
		return opts, nil, usage("--timeout %v is not above 0", opts.Timeout)
	}
	if opts.Rate, err = rateFlag(c); err != nil {
		return opts, nil, err
	}
	opts.CompactNow = usertext.SplitList(strings.Join(c.StringSlice("compact-now"), ","))
	if err := source.Topics(opts.CompactNow).Validate(); err != nil {
		return opts, nil, usage("--compact-now: %v", err)
	}
	if c.Bool("keep-now") && !c.IsSet("keep") {
		return opts, nil, usage("--keep-now deletes records, so it needs --keep with the value that should apply")
	}
	if text := c.String("keep"); c.IsSet("keep") {
		age, err := timestamp.ParseDuration(text)
		if keep = new(layout.Keep(age)); (err != nil || age <= 0) && keep.UnmarshalText([]byte(text)) != nil {
			return opts, nil, usage("--keep %q is not cluster, forever or a duration such as 90d", text)
		}
	}
	return opts, keep, nil
}

// rateFlag parses --rate. It returns 0 without that flag.
func rateFlag(c *cli.Context) (int64, error) {
	text := c.String("rate")
	rate, err := humanize.ParseBytes(strings.TrimSuffix(text, "/s"))
	if c.IsSet("rate") && (err != nil || rate == 0) {
		return 0, usage("--rate %q is not a number of bytes such as 50MB", text)
	}
	return int64(min(rate, math.MaxInt64)), nil
}

// topicSelection parses --topic and --exclude.
func topicSelection(c *cli.Context) (status.Selection, error) {
	patterns := func(flag string) []string { return usertext.SplitList(strings.Join(c.StringSlice(flag), ",")) }
	topics := status.Selection{Include: patterns("topic"), Exclude: patterns("exclude")}
	if err := source.Topics(slices.Concat(topics.Include, topics.Exclude)).Validate(); err != nil {
		return topics, usage("%v", err)
	}
	if c.IsSet("topic") && len(topics.Include) == 0 {
		return topics, usage("--topic is empty")
	}
	return topics, nil
}

// retryIfFull calls run again as long as a full disk makes it fail.
func retryIfFull(ctx context.Context, log *slog.Logger, run func() error) error {
	pauses := cluster.Backoff{First: time.Second, Most: 10 * time.Second}
	for {
		err := run()
		if !partition.IsFull(err) || ctx.Err() != nil {
			return err
		}
		log.Warn(mirror.ErrFull.Error())
		daemon.NotifyReady(log) // systemctl start must not wait for space
		if err := pauses.Wait(ctx); err != nil {
			return err
		}
	}
}

// mirrorError adds advice to an error. It returns nil if a signal has stopped a mirror that has no other end.
func mirrorError(c *cli.Context, err error) error {
	target := "directory"
	if location.IsBucket(c.Args().Get(1)) {
		target = "prefix"
	}
	switch {
	case errors.Is(err, context.Canceled) && c.Bool("once"):
		return errors.New("stopped before the mirror had caught up: the same command continues")
	case errors.Is(err, context.Canceled):
		return nil
	case errors.Is(err, logstore.ErrNotMirror), errors.Is(err, logdir.ErrNotLogDir), errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: give a new or empty %s", err, target)
	case errors.Is(err, cluster.ErrOtherCluster), errors.Is(err, mirror.ErrRebuilt):
		return fmt.Errorf("%w: the copy is kept; to follow this cluster, give a new %s", err, target)
	case errors.Is(err, disk.ErrLocked):
		return fmt.Errorf("%w: only one mirror can write to a directory", err)
	case errors.Is(err, partition.ErrOffline):
		return fmt.Errorf("%w: check the disk, and start the mirror again", err)
	}
	return bucketWriterError(c, err)
}
