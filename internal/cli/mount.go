package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/fs"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/txn"
)

func mountCommand() *cli.Command {
	return &cli.Command{
		Name:      "mount",
		Usage:     "mount log directories or a Kafka cluster as files",
		ArgsUsage: "LOGDIR[,LOGDIR...]|kafka://HOST:PORT[,HOST:PORT...] MOUNTPOINT",
		Description: `Create a store and use it:

  klogfs mount --daemon --log-file /var/log/klogfs.log /var/lib/klogfs /mnt/log
  mkdir /mnt/log/topics/orders
  echo hello >> /mnt/log/orders-0/write
  cat /mnt/log/orders-0/values
  klogfs umount /mnt/log

Set server properties:

  klogfs mount -c log.segment.bytes=1048576 -c num.partitions=3 data /mnt/log

Read the logs of a Kafka broker:

  klogfs mount /var/lib/kafka/data /mnt/kafka

Read and write the topics of a running cluster, from any machine:

  klogfs mount --command-config client.properties kafka://broker:9092 /mnt/kafka

If LOGDIR is missing or empty, klogfs creates a new store there. A broker's log
directory is mounted read-only. klogfs never changes it, and the broker may be running.

Without --daemon, the command runs in the foreground until the store is unmounted or
the process receives SIGINT, SIGTERM or SIGHUP.`,
		Flags: append(append(configFlags(), clientFlags()...),
			&cli.StringFlag{Name: "cache-size", Value: "1GB", Usage: "keep at most `BYTES` of a cluster's records on disk while it is mounted, or none with 0"},
			boolFlag("read-only", "never write to the log directories or the cluster"),
			boolFlag("adopt", "convert a stopped broker's log directory to a klogfs store, which can be written; this is permanent"),
			boolFlag("allow-delete", "allow rmdir to delete topics and partitions"),
			boolFlag("allow-other", "let other users access the mount, as file owners and permissions allow"),
			&cli.IntFlag{Name: "list-limit", Value: 1000, Usage: "list only the newest `N` offsets in offset/, or all if N is 0"},
			&cli.StringFlag{Name: "isolation", Value: "read_uncommitted", Usage: "read_uncommitted, or read_committed to hide records of aborted and open transactions"},
			&cli.StringFlag{Name: "decode-memory", Value: "256MiB", Usage: "the most memory that all readers together use for decompressed data, in `BYTES`"},
			&cli.StringFlag{Name: "compression", Value: "none", Usage: "compress new records of topics with compression.type=producer: none, gzip, snappy, lz4 or zstd"},
			&cli.StringFlag{Name: "cache-dir", Usage: "remember in `DIR` how large the files of a broker's partitions are, so that the next mount need not read the logs for that; for a cluster, keep its cache there instead of in /var/tmp"},
			boolFlag("exact-sizes", "measure a file when somebody first looks at it, however long that takes, for programs that trust the size, such as tac and rsync"),
			&cli.StringFlag{Name: "on-corrupt", Value: "stop", Usage: "what reading a file does at a damaged record batch: stop with an error, or skip the batch"},
			&cli.UintFlag{Name: "uid", Value: uint(os.Getuid()), Usage: "the owner of all files"},
			&cli.UintFlag{Name: "gid", Value: uint(os.Getgid()), Usage: "the group of all files"},
			&cli.StringFlag{Name: "umask", Value: "022", Usage: "the permission bits to remove from all files, in octal; with 0, all users who can access the mount can also write"},
			&cli.StringSliceFlag{Name: "o", Usage: "mount `OPTIONS`, separated by commas, as for mount(8); ro is the same as --read-only"},
			boolFlag("warm", "load the newest records into the page cache"),
			&cli.StringFlag{Name: "warm-recent", Value: warmRecent, Usage: "--warm loads the newest `BYTES|DURATION`, for example 10GB or 12h"},
			&cli.StringFlag{Name: "warm-rate", Value: warmRate, Usage: "the most `BYTES` that --warm reads per second"},
			&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics over HTTP on `ADDRESS`, for example localhost:9308"},
			boolFlag("daemon", "run in the background once the store is mounted; later messages go only to --log-file"),
			&cli.StringFlag{Name: "log-file", Usage: "append log messages to `FILE` instead of printing them to standard error"},
			&cli.StringFlag{Name: "log-level", Value: "info", Usage: "debug, info, warn or error"},
			&cli.StringFlag{Name: "log-format", Value: "text", Usage: "text or json"},
			boolFlag("debug-fuse", "log every FUSE request"),
		),
		OnUsageError: usageError,
		Action:       mountAction,
	}
}

func mountAction(c *cli.Context) error {
	if c.NArg() != 2 {
		return usage("mount needs LOGDIR[,LOGDIR...] or kafka://HOST:PORT, and MOUNTPOINT")
	}
	dirs, err := parseMountSource(c)
	if err != nil {
		return err
	}
	if c.Bool("daemon") {
		return startDaemon(c.App.ErrWriter, c.String("log-file") != "")
	}
	log, out, err := mountLogger(c)
	if err != nil {
		return err
	}
	defer flushLog(log)
	if err := nameProcess(); err != nil {
		log.Debug("process not renamed to klogfs", slog.Any("cause", err))
	}
	opts, err := mountOptions(c, log)
	if err != nil {
		return err
	}
	storeOpts, err := storeOptions(c, log)
	if err != nil {
		return err
	}
	point, err := fs.CheckMountPoint(c.Args().Get(1), dirs)
	if err != nil {
		return err
	}
	if cache, err := disk.Resolve(storeOpts.CacheDir); storeOpts.CacheDir != "" && err == nil && disk.Within(cache, point) {
		return usage("--cache-dir %s is inside the mount: give a directory outside it", storeOpts.CacheDir)
	}
	metrics, err := listenMetrics(c.String("metrics-listen"))
	if err != nil {
		return err
	}
	defer metrics.close()
	// The mount outlives the reader of its output, for example in klogfs mount | head.
	signal.Ignore(syscall.SIGPIPE)
	limitMemory(storeOpts.DecodeBudget)
	addProcessors()
	var source *mountSource
	if dirs == nil { // before signals are handled, so that they end the wait for the cluster
		if source, err = openClusterToMount(c, storeOpts); err != nil {
			return err
		}
	}
	// Signals that arrive while log directories are being opened are handled once they are mounted.
	signals := handleSignals(log, out)
	defer signals.stop()
	if dirs != nil {
		if source, err = openLogDirsToMount(c, dirs, storeOpts); err != nil {
			return err
		}
	}
	if names, err := os.ReadDir(point); err == nil && len(names) > 0 {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: files in %s are hidden while it is mounted\n", point)
	}
	m, err := fs.New(source.store, c.Args().Get(1), opts)
	if err != nil {
		return errors.Join(err, source.close())
	}
	metrics.serve(m.Metrics(), log)
	source.mounted()
	announce(c, m, source, log)
	err = signals.serve(m, source.close)
	logEnd(log, m.Point(), err)
	return err
}

// logEnd logs how the mount ended.
func logEnd(log *slog.Logger, point string, err error) {
	if err != nil {
		log.Error("unmounted with errors", slog.String("mountPoint", point), slog.Any("cause", err))
		return
	}
	log.Info("unmounted", slog.String("mountPoint", point))
}

// limitMemory sets the garbage collector's memory limit, so that old decompressed data is
// freed before new data needs more memory. The variable GOMEMLIMIT overrides it.
func limitMemory(decode int64) {
	const others = 192 << 20
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(decode + others)
	}
}

// addProcessors lets a small machine run more goroutines at once than it has cores. A goroutine that waits for a
// FUSE request keeps its processor for a while, and a core would idle although there are batches to decode. The
// variable GOMAXPROCS and the CPU limit of a container override this.
func addProcessors() {
	const least = 4
	if n := runtime.GOMAXPROCS(0); os.Getenv("GOMAXPROCS") == "" && n == runtime.NumCPU() && n > 1 && n < least {
		runtime.GOMAXPROCS(least)
	}
}

func storeOptions(c *cli.Context, log *slog.Logger) (logstore.Options, error) {
	config, err := serverConfig(c)
	if err != nil {
		return logstore.Options{}, err
	}
	isolation, err := txn.ParseIsolation(c.String("isolation"))
	if err != nil {
		return logstore.Options{}, usage("--isolation: %v", err)
	}
	codec, err := batch.ParseCodec(c.String("compression"))
	if err != nil {
		return logstore.Options{}, usage("--compression %q is not one of none, gzip, snappy, lz4, zstd", c.String("compression"))
	}
	const least = 1 << 20
	decodeMemory, err := humanize.ParseBytes(c.String("decode-memory"))
	if err != nil || decodeMemory < least {
		return logstore.Options{}, usage("--decode-memory %q must be a size of at least 1MiB, such as 256MiB", c.String("decode-memory"))
	}
	readOnly := c.Bool("read-only") || slices.Contains(fuseOptions(c), "ro")
	if readOnly && c.Bool("adopt") {
		return logstore.Options{}, usage("--adopt changes the log directory: don't use it with --read-only")
	}
	measure := int64(0) // the default
	if c.Bool("exact-sizes") {
		measure = math.MaxInt64
	}
	return logstore.Options{
		Log: log, Config: config, ReadOnly: readOnly, Adopt: c.Bool("adopt"), MustExist: readOnly || c.Bool("adopt"), SkipCorrupt: c.String("on-corrupt") == "skip",
		CacheDir: c.String("cache-dir"), MeasureAtOnce: measure, Isolation: isolation, Compression: codec, DecodeBudget: int64(decodeMemory),
	}, nil
}

func mountOptions(c *cli.Context, log *slog.Logger) (fs.Options, error) {
	umask, err := strconv.ParseUint(c.String("umask"), 8, 12)
	if err != nil {
		return fs.Options{}, usage("--umask %q is not an octal mode", c.String("umask"))
	}
	if v := c.String("on-corrupt"); v != "stop" && v != "skip" {
		return fs.Options{}, usage("--on-corrupt %q is not one of stop, skip", v)
	}
	if c.Int("list-limit") < 0 {
		return fs.Options{}, usage("--list-limit %d is less than 0", c.Int("list-limit"))
	}
	extra := fuseOptions(c)
	if err := fs.CheckOptions(extra); err != nil {
		return fs.Options{}, usage("%v", err)
	}
	allowOther := c.Bool("allow-other") || slices.Contains(extra, "allow_other")
	if allowOther {
		if err := fs.CheckAllowOther(); err != nil {
			return fs.Options{}, err
		}
	}
	return fs.Options{
		AllowOther: allowOther, AllowDelete: c.Bool("allow-delete"), ListLimit: c.Int("list-limit"),
		UID: uint32(c.Uint("uid")), GID: uint32(c.Uint("gid")), Umask: uint32(umask),
		Extra: extra, Debug: c.Bool("debug-fuse"), Log: log,
	}, nil
}

// fuseOptions returns the options given with -o.
func fuseOptions(c *cli.Context) []string { return splitList(strings.Join(c.StringSlice("o"), ",")) }

// announce reports that the store is mounted: to the log, to stderr and to systemd.
func announce(c *cli.Context, m *fs.Mount, source *mountSource, log *slog.Logger) {
	mode := "read-only"
	if source.store.Writable() {
		mode = "writable"
	}
	// Log first: a program that reads the line below may unmount at once.
	log.Info("mounted", append([]any{slog.String("mountPoint", m.Point()), slog.String("version", version())}, source.about...)...)
	fmt.Fprintf(c.App.ErrWriter, mountedPrefix+"%s (%s, %s); try cat %s/README\n",
		m.Point(), mode, plural(len(source.store.Partitions(c.Context)), "partition", "partitions"), m.Point())
	if _, err := daemon.SdNotify(true, daemon.SdNotifyReady); err != nil {
		log.Warn("notify systemd that the store is mounted", slog.Any("cause", err))
	}
}
