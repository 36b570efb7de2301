package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"klogfs/internal/base/system"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// A store isn't closed cleanly if its mount has died or is still recovering, and that is no error of klogfs umount. The
// command can't ask the mount about that, because a request to a mount that hangs never ends. So a mount that has recovered
// holds a lock on its first log directory.

// MarkRecovered takes that lock in the background. It returns a function that closes the store and releases the lock.
func MarkRecovered(store *logstore.Store, log *slog.Logger) (closeStore func() error) {
	dir, openErr := os.Open(store.LogDirs()[0])
	done := make(chan struct{})
	go func() {
		defer close(done)
		for _, p := range store.Partitions() {
			if errors.Is(p.AwaitReady(context.Background()), layout.ErrClosed) {
				return
			}
		}
		err := openErr
		if err == nil {
			err = markSynced(store.LogDirs()[0], false)
		}
		if err == nil {
			err = system.MarkDir(dir)
		}
		if err != nil {
			log.Info("can't lock the log directory, so klogfs umount won't report errors of closing it", slog.Any("cause", err))
		}
	}()
	return func() error {
		err := store.Close()
		<-done
		if err != nil && IgnoreFullDisk(store, err, log) == nil {
			err = markSynced(store.LogDirs()[0], true)
		}
		_ = dir.Close() // it was only locked
		return err
	}
}

// IgnoreFullDisk returns the error of closing a store, unless all records are synced, and only a full disk has kept the
// shutdown from being clean. To stop may be a step towards freeing that disk.
func IgnoreFullDisk(store *logstore.Store, err error, log *slog.Logger) error {
	if !lacksOnlyRoom(err) {
		return err
	}
	select {
	case <-store.WentOffline():
		return err
	default:
		log.Warn("no room for indexes or checkpoints, the next start will check the logs", slog.Any("cause", err))
		return nil
	}
}

// lacksOnlyRoom reports whether an error, or each of some joined errors, is that of a full disk.
func lacksOnlyRoom(err error) bool {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return partition.IsFull(err)
	}
	return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !lacksOnlyRoom(err) })
}

// markSynced tells klogfs umount whether a store was closed on a full disk with all its records. The mark is a hole of
// one byte in the lock file, because that needs no space. The file must not be opened: closing it would unlock it.
func markSynced(logDir string, synced bool) error {
	size := int64(0)
	if synced {
		size = 1
	}
	return os.Truncate(filepath.Join(logDir, logdir.LockFile), size)
}

// isMarkedSynced reads that mark. It waits for the mount, which sets the mark after it has unlocked the store.
func isMarkedSynced(logDirs []string) bool {
	const interval = 5 * time.Millisecond
	for HasRecovered(logDirs) && !IsLocked(logDirs[0]) {
		time.Sleep(interval)
	}
	info, err := os.Stat(filepath.Join(logDirs[0], logdir.LockFile))
	return err == nil && info.Size() > 0
}

// HasRecovered reports whether the mount of some log directories is alive and has recovered their logs.
func HasRecovered(logDirs []string) bool {
	if len(logDirs) == 0 {
		return false
	}
	dir, err := os.Open(logDirs[0])
	if err != nil {
		return false // without access, CloseError can't tell anything either
	}
	defer func() { _ = dir.Close() }() // it was only read
	return system.IsDirMarked(dir)
}

// IsLocked reports whether a process has a log directory open for writing.
func IsLocked(logDir string) bool {
	locked, err := (disk.OS{}).Locked(filepath.Join(logDir, ".lock"))
	return locked && err == nil
}

// CloseError returns an error if closing a store that was recovered has failed. Then a log directory has no
// .kafka_cleanshutdown. The file is also missing, without an error, if the store is open elsewhere, or if it was
// closed on a full disk.
func CloseError(logDirs []string) error {
	for _, dir := range logDirs {
		_, err := os.Stat(filepath.Join(dir, ".kafka_cleanshutdown"))
		if errors.Is(err, os.ErrNotExist) && !isMarkedSynced(logDirs) && !IsLocked(dir) {
			return fmt.Errorf("unmounted, but %s was not closed cleanly: the log of the mount has the reason, and the next mount recovers the store", dir)
		}
	}
	return nil
}
