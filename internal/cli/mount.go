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
	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/source/selected"
	"klogfs/logstore"
	"klogfs/logstore/disk"
)

func mountCommand() *cli.Command {
	return &cli.Command{
		Name:      "mount",
		Usage:     "mount log directories, a cluster or a backup as files",
		ArgsUsage: "LOGDIR[,LOGDIR...]|kafka://HOST:PORT|" + bucketForm + " MOUNTPOINT",
		Description: `  klogfs mount --daemon kafka://broker:9092 /mnt/kafka
  klogfs mount --read-only --topic 'order*' /var/lib/kafka/data /mnt/kafka
  klogfs mount --create --listen 127.0.0.1:9092 /srv/klogfs /mnt/kafka

--create makes a store: a log that klogfs writes itself. A broker's directory is only read. The file
README in the mount has commands to try.`,
		Flags:        mountFlags(),
		OnUsageError: usageError,
		Action:       mountAction,
	}
}

func mountAction(c *cli.Context) error {
	if err := system.CheckMount(); err != nil {
		return err
	}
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
	selection, err := parseMountSelection(c)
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
	return mount(c, from, selection, kernelOptions, endpoint)
}

// mount serves a source until it is unmounted. selection is nil for all its topics.
func mount(c *cli.Context, from open.Address, selection *selected.Selection, kernelOptions []string, endpoint *mountEndpoint) error {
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
	storeOpts, err := storeOptions(c, selection, log)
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
		if opened, err = openRemoteToMount(c, from, selection, storeOpts, endpoint); err != nil {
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
	noteSurprises(c, point, opts)
	store := opened.Source.(source.Store)
	if selection != nil {
		if err := checkPatterns(c, store, selection); err != nil {
			return errors.Join(err, opened.close())
		}
		store = selectTopics(c, store, selection, schemas)
	}
	opts.StartsChild = true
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

func storeOptions(c *cli.Context, selection *selected.Selection, log *slog.Logger) (logstore.Options, error) {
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
	opts.MustExist = !c.Bool("create")
	if selection != nil {
		opts.Topics = neededTopics(selection)
	}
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
	grace, err := parseGrace(c)
	if err != nil {
		return fs.Options{}, err
	}
	allowOther := c.Bool("allow-other")
	if allowOther && !fs.IsHandedOver(c.Args().Get(1)) {
		if err := fs.CheckAllowOther(); err != nil {
			return fs.Options{}, err
		}
	}
	return fs.Options{
		AllowOther: allowOther, AllowDelete: c.Bool("allow-delete"), ListLimit: c.Int("list-limit"),
		UID: uid, GID: gid, Umask: uint32(umask), ExactSizes: c.Bool("exact-sizes"), EstimateFor: estimateFor,
		WriteBehind: c.Bool("write-behind"), Grace: grace, Extra: kernelOptions, Debug: c.Bool("debug-fuse"), Log: log,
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

// noteSurprises tells the user about files that the mount will hide, and about users that it will keep out.
func noteSurprises(c *cli.Context, point string, opts fs.Options) {
	if names, err := os.ReadDir(point); err == nil && len(names) > 0 {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: files in %s are hidden while it is mounted\n", point)
	}
	if isClosedToItsUser(opts) {
		note(c, "only %s can use this mount: add --allow-other to let other users in", userName(uint32(os.Getuid())))
	}
}

// announce reports that the store is mounted: to the log, to stderr and to systemd.
func announce(c *cli.Context, m *fs.Mount, store source.Store, log *slog.Logger, about []any) {
	mode := "read-only"
	if store.Writable() {
		mode = "writable"
	}
	// Log first: a program that reads the line below may unmount at once.
	log.Info("mounted", append([]any{slog.String("mountPoint", m.Point()), slog.String("version", version())}, about...)...)
	hint := "; try cat " + usertext.ShellPath(m.Point()+"/README")
	if fs.IsHandedOver(m.Point()) {
		hint = ""
	}
	fmt.Fprintf(c.App.ErrWriter, daemon.MountedPrefix+"%s (%s, %s)%s\n",
		m.Point(), mode, usertext.Count(countPartitions(c, store), "partition", "partitions"), hint)
	daemon.NotifyReady(log)
}
