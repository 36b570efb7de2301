// Package temporary has directories for stores that end with their process.
//
// A process holds a lock on its directory, which the kernel releases even after kill -9. So a later process can tell what
// was left behind, and removes it.
//
//nolint:forbidigo // these directories are always local
package temporary

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

const (
	prefix = "klogfs-temporary-"
	// markFile has the name of its directory, so a copy or a directory that was renamed to keep it is never removed.
	// It is written once the directory is locked.
	markFile = "temporary"
	logDir   = "data"
)

// Dir is a directory that only this user can access.
type Dir struct {
	locked   *os.File
	sweeping sync.WaitGroup
}

// New creates a directory in parent. In the background, it removes those that killed processes of this user have left there.
func New(parent string, log *slog.Logger) (*Dir, error) {
	path, err := os.MkdirTemp(parent, prefix)
	if err != nil {
		return nil, err
	}
	locked, err := lock(path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	d := &Dir{locked: locked}
	if err := os.WriteFile(filepath.Join(path, markFile), []byte(filepath.Base(path)), 0o600); err != nil {
		return nil, errors.Join(err, d.Remove())
	}
	d.sweeping.Go(func() { sweep(parent, log) })
	return d, nil
}

// LogDir returns the path for the store.
func (d *Dir) LogDir() string { return filepath.Join(d.locked.Name(), logDir) }

// Remove removes the directory. The store must be closed.
func (d *Dir) Remove() error {
	d.sweeping.Wait()
	return remove(d.locked)
}

// lock opens and locks a directory. It fails if another process has the lock.
func lock(path string) (*os.File, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), dir.Close())
	}
	return dir, nil
}

// remove removes a locked directory. The mark goes last, so that a later process can finish the work.
func remove(locked *os.File) error {
	err := os.RemoveAll(filepath.Join(locked.Name(), logDir))
	if err == nil {
		err = os.RemoveAll(locked.Name())
	}
	return errors.Join(err, locked.Close())
}

func sweep(parent string, log *slog.Logger) {
	entries, err := os.ReadDir(parent)
	if err != nil { // some systems let nobody list the temporary directory
		log.Debug("can't look for temporary stores of killed processes", slog.Any("cause", err))
	}
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), prefix) {
			continue
		}
		if err := removeIfLeft(filepath.Join(parent, entry.Name())); err != nil {
			log.Warn("can't remove the temporary store of a killed process", slog.Any("cause", err))
		}
	}
}

// removeIfLeft removes a directory if it is certain that New has made it, and that no process uses it.
func removeIfLeft(path string) error {
	if !isMarked(path) {
		return nil
	}
	locked, err := lock(path)
	if err != nil {
		return nil //nolint:nilerr // its process is running, or another one removes it
	}
	// Somebody may have opened the store to see what the killed process has written.
	inUse, err := disk.OS{}.Locked(filepath.Join(path, logDir, logdir.LockFile))
	if inUse || err != nil && !errors.Is(err, os.ErrNotExist) {
		return errors.Join(err, locked.Close())
	}
	return remove(locked)
}

// isMarked reports whether a directory belongs to this user, and has its markFile.
func isMarked(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return false
	}
	mark, err := os.ReadFile(filepath.Join(path, markFile))
	return err == nil && string(mark) == filepath.Base(path)
}
