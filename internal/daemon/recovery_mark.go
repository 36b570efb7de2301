package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"klogfs/logstore"
	"klogfs/logstore/disk"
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
			if errors.Is(p.AwaitReady(context.Background()), logstore.ErrClosed) {
				return
			}
		}
		err := openErr
		if err == nil {
			err = unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK})
		}
		if err != nil {
			log.Info("can't lock the log directory, so klogfs umount won't report errors of closing it", slog.Any("cause", err))
		}
	}()
	return func() error {
		err := store.Close()
		<-done
		_ = dir.Close() // it was only locked
		return err
	}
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
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(dir.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// IsLocked reports whether a process has a log directory open for writing.
func IsLocked(logDir string) bool {
	locked, err := (disk.OS{}).Locked(filepath.Join(logDir, ".lock"))
	return locked && err == nil
}

// CloseError returns an error if closing a store that was recovered has failed. Then a log directory has no
// .kafka_cleanshutdown. The file is also missing, without an error, if the store is open elsewhere.
func CloseError(logDirs []string) error {
	for _, dir := range logDirs {
		if _, err := os.Stat(filepath.Join(dir, ".kafka_cleanshutdown")); errors.Is(err, os.ErrNotExist) && !IsLocked(dir) {
			return fmt.Errorf("unmounted, but %s was not closed cleanly: the log of the mount has the reason, and the next mount recovers the store", dir)
		}
	}
	return nil
}
