package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/fs"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
)

func mountCommand() *cli.Command {
	return &cli.Command{
		Name:      "mount",
		Usage:     "mount log directories or a Kafka cluster as files",
		ArgsUsage: "LOGDIR[,LOGDIR...]|kafka://HOST:PORT[,HOST:PORT...]|" + bucketForm + " MOUNTPOINT",
		Description: `Create a store and use it:

  klogfs mount --daemon --log-file klogfs.log /srv/klogfs /mnt/log
  mkdir /mnt/log/topics/orders
  echo hello >> /mnt/log/orders-0/write
  cat /mnt/log/orders-0/values
  klogfs umount /mnt/log

Let applications produce and consume with their Kafka clients, too:

  klogfs mount --listen 127.0.0.1:9092 /srv/klogfs /mnt/log

Read the logs of a Kafka broker:

  klogfs mount --read-only /var/lib/kafka/data /mnt/kafka

Read and write the topics of a running cluster, from any machine:

  klogfs mount --command-config client.properties kafka://broker:9092 /mnt/kafka

If LOGDIR is missing or empty, klogfs creates a new store there. A broker's log
directory is mounted read-only. klogfs never changes it, and the broker may be running.

Without --daemon, the command runs in the foreground until the store is unmounted or
the process receives SIGINT, SIGTERM or SIGHUP. Then it unmounts, syncs, and exits with 0.
Files that are still open fail. On SIGHUP, a daemon only reopens its log file.

With the klogfs package installed, mount(8) and /etc/fstab can mount the type
fuse.klogfs. Every flag is also a mount option, with _ in place of -, and so is every
server property. Put a value with commas in quotes. Options for mount(8) and systemd,
such as nofail, _netdev and x-systemd.automount, are ignored. Such a mount runs in the
background, and logs to syslog unless it has the option log_file:

  mount -t fuse.klogfs /srv/klogfs /mnt/log -o allow_other,num.partitions=3`,
		Flags:        slices.Concat(configFlags(), clientFlags(), bucketFlags(), schemaFlags(), mountFlags(), listenFlags()),
		OnUsageError: usageError,
		Action:       mountAction,
	}
}

func mountFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "cache-size", Value: defaultCacheSize, Usage: "keep at most `BYTES` of a cluster's or bucket's records on disk while it is mounted, or none with 0"},
		&cli.BoolFlag{Name: "write-behind", Usage: "let a write of lines return before the cluster has them; close and fsync wait, and report errors"},
		boolFlag("read-only", "never write to the log directories or the cluster"),
		boolFlag("adopt", "convert a stopped broker's log directory to a klogfs store, which can be written; this is permanent; give the broker's server.properties with --config"),
		boolFlag("wait-for-lock", "wait up to 30 seconds if another process has the store open, such as a mount that is just ending"),
		boolFlag("allow-delete", "allow rmdir to delete topics and partitions, a config that leaves out keys to delete records, and clients of --listen to delete topics, records and groups"),
		boolFlag("allow-other", "let other users access the mount, as file owners and permissions allow"),
		&cli.IntFlag{Name: "list-limit", Value: 1000, Usage: "list only the newest `N` offsets in offset/, or all if N is 0"},
		isolationFlag(),
		decodeMemoryFlag(),
		&cli.StringFlag{Name: "compression", Value: "none", Usage: "compress new records of topics with compression.type=producer: none, gzip, snappy, lz4 or zstd"},
		partitionerFlag("murmur2_random"),
		&cli.StringFlag{Name: "cache-dir", Usage: "keep in `DIR` the sizes and inode numbers of views, a cluster's cache (default: /var/tmp) and a registry's schemas (default: ~/.cache)"},
		boolFlag("exact-sizes", "give every program the exact size of a file, even ls, however long measuring takes"),
		&cli.StringSliceFlag{Name: "estimate-for", Usage: "give more programs an estimated size at once, as ls, cat and tail get; only for those that don't compute with it: their `NAMES` with commas, or all; none takes the estimate from ls and the others"},
		onCorruptFlag(),
		&cli.StringFlag{Name: "uid", Value: strconv.Itoa(os.Getuid()), DefaultText: "the user who mounts", Usage: "the `USER` who owns all files, by name or number"},
		&cli.StringFlag{Name: "gid", Value: strconv.Itoa(os.Getgid()), DefaultText: "the group of that user", Usage: "the `GROUP` of all files, by name or number"},
		&cli.StringFlag{Name: "umask", Value: "022", Usage: "the permission bits to remove from all files, in octal; with 0, all users who can access the mount can also write"},
		&cli.StringSliceFlag{Name: "o", Usage: "mount `OPTIONS`, separated by commas, as for mount(8): any flag, such as read_only or cache_size=2GB"},
		boolFlag("warm", "load the newest records into the page cache"),
		&cli.StringFlag{Name: "warm-recent", Value: warmRecent, Usage: "--warm loads the newest `BYTES|DURATION`, for example 10GB or 12h"},
		&cli.StringFlag{Name: "warm-rate", Value: warmRate, Usage: "the most `BYTES` that --warm reads per second"},
		&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics over HTTP on `ADDRESS`, for example localhost:9308"},
		boolFlag("daemon", "run in the background once the store is mounted; later messages go only to --log-file or --syslog"),
		&cli.StringFlag{Name: "log-file", Usage: "append log messages to `FILE` instead of printing them to standard error"},
		boolFlag("syslog", "without --log-file: send log messages to syslog or systemd's journal"),
		&cli.StringFlag{Name: "log-level", Value: "info", Usage: "debug, info, warn or error"},
		&cli.StringFlag{Name: "log-format", Value: "text", Usage: "text or json"},
		boolFlag("debug-fuse", "log every FUSE request"),
		&cli.StringSliceFlag{Name: "listen", Usage: "also accept Kafka's clients on each `HOST:PORT`, as klogfs serve does; port 0 takes a free one"},
	}
}

func mountAction(c *cli.Context) error {
	if c.NArg() != 2 {
		return usage("mount needs LOGDIR[,LOGDIR...] or kafka://HOST:PORT, and MOUNTPOINT")
	}
	kernelOptions, err := applyOptions(c)
	if err != nil {
		return err
	}
	from, err := parseMountSource(c)
	if err != nil {
		return err
	}
	if c.Bool("daemon") && !daemon.InBackground() {
		return startDaemon(os.Args, c.App.ErrWriter, c.App.ErrWriter)
	}
	endpoint, err := parseMountEndpoint(c)
	if err != nil {
		return err
	}
	defer endpoint.close()
	return mount(c, from, kernelOptions, endpoint)
}

// mount serves a source until it is unmounted.
func mount(c *cli.Context, from open.Address, kernelOptions []string, endpoint *mountEndpoint) error {
	out, err := daemon.OpenLog(c.String("log-file"), c.Bool("syslog"), c.App.ErrWriter)
	if err != nil {
		return err
	}
	log, err := newLogger(out, c.String("log-level"), c.String("log-format"))
	if err != nil {
		return err
	}
	defer daemon.FlushLog(log)
	if err := daemon.NameProcess(); err != nil {
		log.Debug("process not renamed to klogfs", slog.Any("cause", err))
	}
	opts, err := mountOptions(c, kernelOptions, log)
	if err != nil {
		return err
	}
	storeOpts, err := storeOptions(c, log)
	if err != nil {
		return err
	}
	point, err := fs.CheckMountPoint(c.Args().Get(1), from.LogDirs)
	if err != nil {
		return err
	}
	if err := checkOutside(c, point, "cache-dir", "log-file"); err != nil {
		return err
	}
	schemas, err := newRegistry(c, registry.Options{Log: log, Patience: timelimit.Of(schemaPatience)})
	if err != nil {
		return err
	}
	defer schemas.Close()
	opts.Schemas, storeOpts.Schemas = schemas, schemas
	metrics, err := daemon.ListenMetrics(c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.Close()
	// The mount outlives the reader of its output, for example in klogfs mount | head.
	signal.Ignore(syscall.SIGPIPE)
	daemon.LimitMemory(storeOpts.DecodeBudget)
	daemon.AddProcessors()
	var opened *mountSource
	if from.LogDirs == nil { // before signals are handled, so that they end the wait for the network
		if opened, err = openRemoteToMount(c, from, storeOpts, endpoint); err != nil {
			return err
		}
	}
	// Signals that arrive while log directories are being opened are handled once they are mounted.
	signals := daemon.HandleSignals(log, out)
	defer signals.Stop()
	if from.LogDirs != nil {
		if opened, err = openLogDirsToMount(c, from, storeOpts, endpoint); err != nil {
			return err
		}
	}
	defer readSchemasFrom(c, schemas, opened.Source)()
	if names, err := os.ReadDir(point); err == nil && len(names) > 0 {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: files in %s are hidden while it is mounted\n", point)
	}
	store := opened.Source.(source.Store)
	m, err := fs.New(store, c.Args().Get(1), opts)
	if err != nil {
		return errors.Join(err, opened.close())
	}
	metrics.Serve(m.Metrics(), log)
	opened.mounted()
	if daemon.InBackground() {
		daemon.Detach(c.App.ErrWriter, out, log)
	}
	announce(c, m, store, log, opened.about)
	err = signals.Serve(m, opened.close)
	daemon.LogEnd(log, out, m.Point(), err)
	return err
}

// checkOutside returns an error if the path of a flag is inside the mount point. klogfs would send requests to itself.
func checkOutside(c *cli.Context, point string, flags ...string) error {
	for _, flag := range flags {
		path := c.String(flag)
		if resolved, err := disk.Resolve(path); path != "" && err == nil && disk.Within(resolved, point) {
			return usage("--%s %s is inside the mount: give a path outside it", flag, path)
		}
	}
	return nil
}

func storeOptions(c *cli.Context, log *slog.Logger) (logstore.Options, error) {
	warnOfZone(c)
	opts, err := readOptions(c)
	if err != nil {
		return opts, err
	}
	if opts.Config, err = serverConfig(c); err != nil {
		return opts, err
	}
	if opts.Compression, err = batch.ParseCodec(c.String("compression")); err != nil {
		return opts, usage("--compression %q is not one of none, gzip, snappy, lz4, zstd", c.String("compression"))
	}
	if opts.Partitioner, err = chosenPartitioner(c); err != nil {
		return opts, err
	}
	opts.Log, opts.CacheDir, opts.ReadOnly, opts.Adopt = log, c.String("cache-dir"), c.Bool("read-only"), c.Bool("adopt")
	if opts.ReadOnly && opts.Adopt {
		return opts, usage("--adopt changes the log directory: don't use it with --read-only")
	}
	opts.MustExist = opts.ReadOnly || opts.Adopt
	return opts, nil
}

func mountOptions(c *cli.Context, kernelOptions []string, log *slog.Logger) (fs.Options, error) {
	umask, err := strconv.ParseUint(c.String("umask"), 8, 12)
	if err != nil {
		return fs.Options{}, usage("--umask %q is not an octal mode", c.String("umask"))
	}
	if c.Int("list-limit") < 0 {
		return fs.Options{}, usage("--list-limit %d is less than 0", c.Int("list-limit"))
	}
	uid, gid, err := ownerIDs(c)
	if err != nil {
		return fs.Options{}, err
	}
	estimateFor, err := programNames(c)
	if err != nil {
		return fs.Options{}, err
	}
	allowOther := c.Bool("allow-other")
	if allowOther {
		if err := fs.CheckAllowOther(); err != nil {
			return fs.Options{}, err
		}
	}
	return fs.Options{
		AllowOther: allowOther, AllowDelete: c.Bool("allow-delete"), ListLimit: c.Int("list-limit"),
		UID: uid, GID: gid, Umask: uint32(umask), ExactSizes: c.Bool("exact-sizes"), EstimateFor: estimateFor,
		WriteBehind: c.Bool("write-behind"), Extra: kernelOptions, Debug: c.Bool("debug-fuse"), Log: log,
	}, nil
}

// programNames returns the names in --estimate-for.
func programNames(c *cli.Context) (names []string, err error) {
	for _, list := range c.StringSlice("estimate-for") {
		for name := range strings.SplitSeq(list, ",") {
			if name = strings.TrimSpace(name); name == "" || strings.Contains(name, "/") {
				return nil, usage("--estimate-for %q: give names of programs without their directory, such as updatedb, or all or none", list)
			}
			names = append(names, name)
		}
	}
	if len(names) > 0 && c.Bool("exact-sizes") {
		return nil, usage("--exact-sizes gives no program an estimate: don't use it with --estimate-for")
	}
	return names, nil
}

// countPartitions opens no log. In a bucket, that would take requests.
func countPartitions(c *cli.Context, store source.Store) (n int) {
	dirs, ok := store.(*local.Store)
	if !ok || !slices.ContainsFunc(dirs.LogDirs(), location.IsBucket) {
		return len(store.Partitions(c.Context))
	}
	for _, topic := range dirs.Topics() {
		if log, err := dirs.Store.TopicLog(topic.Name); err == nil { // else it was just deleted
			n += len(log.Partitions())
		}
	}
	return n
}

// announce reports that the store is mounted: to the log, to stderr and to systemd.
func announce(c *cli.Context, m *fs.Mount, store source.Store, log *slog.Logger, about []any) {
	mode := "read-only"
	if store.Writable() {
		mode = "writable"
	}
	// Log first: a program that reads the line below may unmount at once.
	log.Info("mounted", append([]any{slog.String("mountPoint", m.Point()), slog.String("version", version())}, about...)...)
	fmt.Fprintf(c.App.ErrWriter, daemon.MountedPrefix+"%s (%s, %s); try cat %s\n",
		m.Point(), mode, plural(countPartitions(c, store), "partition", "partitions"), usertext.ShellPath(m.Point()+"/README"))
	daemon.NotifyReady(log)
}
