package cli

import (
	"context"
	"log/slog"
	"os"

	"golang.org/x/sys/unix"

	"klogfs/logstore"
)

// A store that is unmounted while it recovers isn't closed cleanly, and that is no error. klogfs umount can't ask the mount
// about that, because a request to a mount that hangs never ends. So the mount has a lock on its first log directory
// until it has recovered.

// markRecovery takes that lock, and releases it in the background.
func markRecovery(store *logstore.Store, log *slog.Logger) {
	dir, err := os.Open(store.LogDirs()[0])
	if err == nil {
		err = unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK})
	}
	if err != nil {
		log.Debug("can't lock the log directory, so an unmount during recovery is reported as unclean", slog.Any("cause", err))
	}
	go func() {
		for _, p := range store.Partitions() {
			_ = p.AwaitReady(context.Background()) // closing the store ends this
		}
		_ = dir.Close() // it was only locked
	}()
}

// isRecovering reports whether the mount of some log directories is still recovering their logs.
func isRecovering(logDirs []string) bool {
	if len(logDirs) == 0 {
		return false
	}
	dir, err := os.Open(logDirs[0])
	if err != nil {
		return true // without access, closeError can't tell either
	}
	defer func() { _ = dir.Close() }() // it was only read
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(dir.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}
