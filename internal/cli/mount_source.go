package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"klogfs/fs"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// mountSource is an open store that is about to be mounted.
type mountSource struct {
	store      fs.Store
	close      func() error
	schemaLogs registry.Logs
	// about describes it in the log.
	about []any
	// mounted is called once it is mounted.
	mounted func()
}

// parseMountSource returns the log directories of the first argument, or none for a cluster.
func parseMountSource(c *cli.Context) ([]string, error) {
	if isCluster(c.Args().Get(1)) {
		return nil, usage("the cluster must come first: klogfs mount kafka://HOST:PORT MOUNTPOINT")
	}
	if isCluster(c.Args().First()) {
		return nil, refuseFlags(c, "is for log directories, not for a cluster", "adopt", "config", "property", "warm", "warm-recent", "warm-rate")
	}
	dirs := splitList(c.Args().First())
	if len(dirs) == 0 {
		return nil, usage("LOGDIR is empty")
	}
	if err := cmp.Or(checkNotAddress(c.Args().First()), checkNotMounts(dirs)); err != nil {
		return nil, err
	}
	return dirs, refuseFlags(c, "is for a cluster: write its address as kafka://HOST:PORT", "command-config", "timeout", "cache-size")
}

// openLogDirsToMount opens a store in log directories.
func openLogDirsToMount(c *cli.Context, dirs []string, opts logstore.Options) (*mountSource, error) {
	warmth, err := warmOptions(c, "warm-")
	if err != nil {
		return nil, err
	}
	if err := checkParents(dirs); err != nil {
		return nil, err
	}
	opts.Background = true
	store, err := openWhenUnlocked(c, dirs, opts)
	if err != nil {
		return nil, hint(err)
	}
	announceNew(c.App.ErrWriter, store)
	s := &mountSource{store: fs.Local(store), close: store.Close, schemaLogs: registry.InStore(store), about: []any{slog.Any("logDirs", store.LogDirs())}, mounted: func() {}}
	if store.Writable() {
		s.close = markRecovered(store, opts.Log)
	}
	if store.Writable() && len(store.Created()) == 0 {
		s.about = append(s.about, slog.Bool("afterCleanShutdown", store.AfterCleanShutdown()))
	}
	if c.Bool("warm") {
		s.mounted = func() { go warmMounted(store, warmth, opts.Log) }
	}
	return s, nil
}

// openWhenUnlocked opens a store. With --wait-for-lock, it tries again while another process has it open.
func openWhenUnlocked(c *cli.Context, dirs []string, opts logstore.Options) (*logstore.Store, error) {
	const timeout, interval = 30 * time.Second, 50 * time.Millisecond
	for start := time.Now(); ; time.Sleep(interval) {
		store, err := logstore.Open(dirs, opts)
		if !errors.Is(err, logstore.ErrLocked) || !c.Bool("wait-for-lock") || time.Since(start) > timeout {
			return store, err
		}
	}
}

// openClusterToMount opens the cluster of the first argument, with those options of a store that apply to it.
func openClusterToMount(c *cli.Context, opts logstore.Options) (*mountSource, error) {
	cacheBytes, err := humanize.ParseBytes(c.String("cache-size"))
	if err != nil {
		return nil, usage("--cache-size %q is not a size such as 1GB, or 0", c.String("cache-size"))
	}
	store, done, err := openRemote(c, c.Args().First(), remote.Options{
		Log: opts.Log, ReadOnly: opts.ReadOnly, Committed: opts.Isolation == logstore.ReadCommitted, SkipCorrupt: opts.SkipCorrupt,
		Compression: opts.Compression, DecodeBudget: opts.DecodeBudget,
		CacheBytes: int64(min(cacheBytes, math.MaxInt64/2)), CacheDir: cacheDir(opts.CacheDir), Schemas: opts.Schemas,
	})
	if err != nil {
		return nil, err
	}
	return &mountSource{store: fs.Cluster(store), close: done, schemaLogs: registry.InCluster(store), about: []any{slog.String("cluster", store.Name())}, mounted: func() {}}, nil
}

// cacheDir returns the directory for the cache of a cluster. /tmp is the last choice, because it is often in memory.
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

// checkParents returns an error if the parent of a log directory is missing. Then the
// path is probably wrong, and no store should be created there.
func checkParents(dirs []string) error {
	for _, dir := range dirs {
		parent := filepath.Dir(filepath.Clean(dir))
		if _, err := os.Stat(parent); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("can't create log directory %s: %s does not exist: correct the path, or create it with mkdir -p", dir, parent)
		}
	}
	return nil
}

// announceNew prints which log directories were created, so that users notice a wrong
// path.
func announceNew(stderr io.Writer, store *logstore.Store) {
	created := strings.Join(store.Created(), ", ")
	switch {
	case created == "":
	case len(store.Created()) == len(store.LogDirs()):
		fmt.Fprintf(stderr, "klogfs: created a new store in %s\n", created)
	default:
		fmt.Fprintf(stderr, "klogfs: added the new log directory %s to the store\n", created)
	}
}
