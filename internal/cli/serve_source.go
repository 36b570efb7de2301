package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/serve/temporary"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// openTemporary creates a store that Close removes.
func openTemporary(stateDir string, opts logstore.Options) (source.Stored, error) {
	dir, err := temporary.New(os.TempDir(), opts.Log)
	if err != nil {
		return nil, fmt.Errorf("--temporary: %w: set TMPDIR to a directory that this user can write to", err)
	}
	dirs := []string{dir.LogDir()}
	opts.Disk = temporary.Disk{}
	// The first group and the first transaction wait until their topic is created.
	properties := config.Server{config.OffsetsPartitions: "1", config.TransactionsPartitions: "1"}
	maps.Copy(properties, opts.Config)
	opts.Config = properties
	created, err := logstore.Open(dirs, logstore.Options{Disk: opts.Disk, Log: opts.Log, ByHand: true})
	if err == nil {
		err = created.Close()
	}
	if err != nil {
		return nil, errors.Join(err, dir.Remove())
	}
	stored, err := open.Stored(dirs, stateDir, opts)
	if err != nil {
		return nil, errors.Join(serveHint(err), dir.Remove())
	}
	return temporaryStore{stored, dir}, nil
}

type temporaryStore struct {
	source.Stored
	dir *temporary.Dir
}

// Close closes the store, and removes it.
func (s temporaryStore) Close() error { return errors.Join(s.Stored.Close(), s.dir.Remove()) }

func openStoredDirs(c *cli.Context, dirs []string, opts logstore.Options) (source.Stored, error) {
	if c.Bool("create") && c.Bool("read-only") {
		return nil, usage("--create writes a store: don't use it with --read-only")
	}
	if c.Bool("create") {
		if err := createStore(c, dirs, opts.Log); err != nil {
			return nil, err
		}
	}
	stored, err := open.Stored(dirs, c.String("state-dir"), opts)
	if err != nil {
		return nil, hintCreate(err, dirs)
	}
	if writer := stored.Writer(); writer != nil {
		store, _ := writer.Opened()
		announceNotices(c, store)
	}
	return stored, nil
}

// openStoredBucket opens a backup in a bucket, and follows its mirror. It sets opts.Disk.
func openStoredBucket(c *cli.Context, dirs []string, opts *logstore.Options) (source.Stored, error) {
	if c.Bool("create") {
		return nil, usage("--create needs a directory: only klogfs mirror writes to a bucket")
	}
	d, err := openBucket(c, dirs[0], true, opts.Log)
	if err != nil {
		return nil, err
	}
	opts.Disk = d
	opts.ReadOnly = true
	return open.Stored([]string{d.Dir()}, c.String("state-dir"), *opts)
}

// createStore creates those of the log directories that are missing or empty.
func createStore(c *cli.Context, dirs []string, log *slog.Logger) error {
	if !slices.ContainsFunc(dirs, logdir.IsUnused) {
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

func hintCreate(err error, dirs []string) error {
	if (errors.Is(err, logdir.ErrNotLogDir) || errors.Is(err, os.ErrNotExist)) && slices.ContainsFunc(dirs, logdir.IsUnused) {
		return fmt.Errorf("%w; if it is on another disk, mount that first; --create makes a new store there, and --temporary needs no LOGDIR", err)
	}
	return err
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
		if resolved, err := disk.Resolve(location.Show(dir)); err == nil && disk.Within(path, resolved) { // opening it reports the error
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
	switch locked := errors.Is(err, disk.ErrLocked); {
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
