package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket"
	"klogfs/internal/daemon"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/source/selected"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// parseMountSource returns the log directories, the cluster or the bucket of the first argument.
func parseMountSource(c *cli.Context) (open.Address, error) {
	name := location.Address(c.Args().First())
	if open.IsCluster(c.Args().Get(1)) {
		return open.Address{}, usage("the cluster must come first: klogfs mount kafka://HOST:PORT MOUNTPOINT")
	}
	if location.IsBucket(c.Args().Get(1)) {
		return open.Address{}, usage("the bucket must come first: klogfs mount %s MOUNTPOINT", bucketForm)
	}
	if location.IsBucket(name) {
		return open.Address{Bucket: name}, cmp.Or(
			refuseFlags(c, "is for log directories, not for a bucket", "create", "adopt", "warm", "warm-recent", "warm-rate"),
			refuseFlags(c, "is for a cluster, not for a bucket", append(loginFlagNames(), "write-behind")...))
	}
	if err := refuseBucketFlags(c); err != nil {
		return open.Address{}, err
	}
	if open.IsCluster(name) {
		return open.Address{Cluster: name}, refuseFlags(c, "is for log directories, not for a cluster",
			"adopt", "config", "property", "warm", "warm-recent", "warm-rate", "listen")
	}
	from := open.Address{LogDirs: open.SplitDirs(name)}
	if len(from.LogDirs) == 0 {
		return from, usage("LOGDIR is empty")
	}
	if err := open.CheckNotBroker(name); err != nil {
		return from, usage("%v", err)
	}
	const forCluster = "is for a cluster: write its address as kafka://HOST:PORT"
	misplaced := cmp.Or(
		refuseFlags(c, forCluster, append(loginFlagNames(), "write-behind")...),
		refuseFlags(c, forCluster+", or give "+bucketForm, "timeout", "cache-size"))
	return from, cmp.Or(checkNotMounts(from.LogDirs), checkBucket(c, from), misplaced)
}

// mountSource is an open store that is about to be mounted.
type mountSource struct {
	source.Source
	// close replaces Close. about describes the store in the log. mounted is called once it is mounted.
	close   func() error
	about   []any
	mounted func()
}

// openLogDirsToMount opens a store in log directories. With --wait-for-lock, it tries again while another process has it open.
func openLogDirsToMount(c *cli.Context, from open.Address, opts logstore.Options, endpoint *mountEndpoint) (*mountSource, error) {
	const timeout, interval = 30 * time.Second, 50 * time.Millisecond
	warmth, err := warmOptions(c, "warm-")
	if err := cmp.Or(err, checkCreate(c, from.LogDirs)); err != nil {
		return nil, err
	}
	opts.Background = true
	opened, err := openSource(c, from, source.Options{Options: opts}, hint)
	for start := time.Now(); errors.Is(err, disk.ErrLocked) && c.Bool("wait-for-lock") && time.Since(start) < timeout; {
		time.Sleep(interval)
		opened, err = openSource(c, from, source.Options{Options: opts}, hint)
	}
	if err != nil {
		return nil, err
	}
	store := opened.(*local.Store).Store
	announceNotices(c, store)
	announceNew(c.App.ErrWriter, store)
	announceStopped(c, opened.(*local.Store).Can.Mirror)
	warnOfIncomplete(c, opened.(*local.Store))
	if c.String("log-file") != "" || c.Bool("syslog") { // otherwise the log has shown them
		for _, warning := range store.AdoptionWarnings() {
			warn(c, "%s", warning)
		}
	}
	s := &mountSource{opened, store.Close, []any{slog.Any("logDirs", store.LogDirs())}, func() {}}
	if store.Writable() {
		s.close = daemon.MarkRecovered(store, opts.Log)
	}
	if store.Writable() && len(store.Created()) == 0 {
		s.about = append(s.about, slog.Bool("afterCleanShutdown", store.AfterCleanShutdown()))
	}
	if c.Bool("warm") {
		s.mounted = func() { go warmMounted(store, warmth, opts.Log) }
	}
	if err := s.serveClients(c, endpoint, opts.Log); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// announceNotices tells what a store remembers, and whether it is a copy.
func announceNotices(c *cli.Context, store *logstore.Store) {
	for _, notice := range store.Notices() {
		note(c, "%s", notice)
	}
}

// announceStopped tells the age of a mirror that doesn't run. read is nil for other log directories.
func announceStopped(c *cli.Context, read func() *status.Status) {
	if read == nil {
		return
	}
	if s := read(); !s.Running { // the logs may not be open yet, so only later reads are limited to them
		fmt.Fprintf(c.App.ErrWriter, "klogfs: by its status, %s\n", status.StoppedText(&s.Summary))
	}
}

// warnOfIncomplete names the topics of a backup that can't be read. The mount doesn't list those whose copy hasn't begun.
func warnOfIncomplete(c *cli.Context, store *local.Store) {
	if store.Can.Incomplete == nil {
		return
	}
	if topics := store.Can.Incomplete(); len(topics) > 0 {
		warn(c, "%v", status.IncompleteError(topics...))
	}
}

// openRemoteToMount opens a cluster or a bucket.
func openRemoteToMount(
	c *cli.Context, from open.Address, selection *selected.Selection, opts logstore.Options, endpoint *mountEndpoint,
) (*mountSource, error) {
	if from.Bucket != "" {
		return openBucketToMount(c, from, opts, endpoint)
	}
	var only []string
	if selection != nil {
		only = selection.Names()
	}
	return openClusterToMount(c, from, only, opts)
}

// openBucketToMount opens a backup in a bucket. Without --as-of, the mount follows it.
func openBucketToMount(c *cli.Context, from open.Address, opts logstore.Options, endpoint *mountEndpoint) (*mountSource, error) {
	opts.Background = true
	opened, err := openSource(c, from, source.Options{Options: opts, Follow: true}, hint)
	if err != nil {
		return nil, err
	}
	store := opened.(*local.Store)
	d := store.Disk.(*bucket.Disk)
	offerSetAside(c, store)
	if c.IsSet("as-of") {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: showing the state of %s\n", d.State().Time.Format(time.RFC3339))
	} else if store.IsMirror() {
		announceStopped(c, (&status.Reader{Disk: d, Dir: d.Dir()}).Read) // the store's own reader would open all logs
	}
	warnOfIncomplete(c, store)
	s := &mountSource{opened, store.Close, []any{slog.String("bucket", store.Name())}, func() {}}
	err = s.serveClients(c, endpoint, opts.Log)
	store.Can.Metrics = d.Metrics(store.Can.Metrics)
	closeStore := s.close
	s.close = func() error { return errors.Join(d.Close(), closeStore()) } // the store waits for reads, which the disk ends
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// openClusterToMount opens a cluster, with those options of a store that apply to it.
func openClusterToMount(c *cli.Context, from open.Address, only []string, opts logstore.Options) (*mountSource, error) {
	cacheBytes, err := cacheSize(c)
	if err != nil {
		return nil, err
	}
	given := opts.CacheDir
	opts.CacheDir = cacheDir(given)
	s, err := openSource(c, from, source.Options{
		Options: opts, HistoryDir: given, CacheBytes: cacheBytes, OnQuota: quota.LogTo(opts.Log), OnlyTopics: only,
	}, hint)
	if err != nil {
		return nil, err
	}
	return &mountSource{s, s.Close, []any{slog.String("cluster", s.Info().Name)}, func() {}}, nil
}

// cacheDir returns the directory for the cache of a cluster or a bucket. /tmp is the last choice, because it is often in memory.
func cacheDir(given string) string {
	const onDisk = "/var/tmp"
	switch {
	case given != "":
		return given
	case os.Getenv("TMPDIR") == "" && unix.Access(onDisk, unix.W_OK) == nil:
		return onDisk
	}
	return os.TempDir()
}

// checkCreate returns an error if a log directory is missing or empty, unless mount may and can create a store there.
func checkCreate(c *cli.Context, dirs []string) error {
	i := slices.IndexFunc(dirs, logdir.IsUnused)
	onlyOpens := c.Bool("read-only") || c.Bool("adopt")
	switch {
	case i < 0:
		return nil
	case c.Bool("create") && onlyOpens:
		return usage("--create makes a new store: don't use it with --read-only or --adopt")
	case c.Bool("create") || strings.Contains(dirs[i], "://"):
		return checkParents(dirs)
	case onlyOpens:
		return nil // opening it fails, and a new store is no way out
	}
	return fmt.Errorf("%s is %w: it is missing or empty; if it is on another disk, mount that first; --create makes a new store there",
		dirs[i], logdir.ErrNotLogDir)
}

// checkParents returns an error if the parent of a log directory is missing. Then the
// path is probably wrong, and no store should be created there.
func checkParents(dirs []string) error {
	for _, dir := range dirs {
		parent := filepath.Dir(filepath.Clean(dir))
		if _, err := os.Stat(parent); errors.Is(err, os.ErrNotExist) {
			if strings.Contains(dir, "://") {
				return usage("%s is neither a directory nor s3://BUCKET/PREFIX: for a service like S3, use that form and set AWS_ENDPOINT_URL", dir)
			}
			return fmt.Errorf("can't create log directory %s: %s does not exist: correct the path, or create it with mkdir -p", dir, parent)
		}
	}
	return nil
}
