//go:build !linux || portable

package system

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Portable tells whether this build runs the portable files.
const Portable = true

// ErrDamagedFileSystem is EIO, because POSIX has no errno of its own for that.
const ErrDamagedFileSystem = unix.EIO

const noAccessTime = 0

// SyncData syncs a file with all its attributes. On macOS, package os also empties the cache of the drive, as fsync(2) doesn't.
func SyncData(f *os.File) error { return f.Sync() }

// SyncFileSystem fails: sync(2) neither waits nor reports errors.
func SyncFileSystem(*os.File) error { return fmt.Errorf("syncing a file system %w", ErrNeedsLinux) }

// NextData returns off, so the caller reads holes as zeros. On macOS, SEEK_DATA has skipped data that wasn't yet on the disk.
func NextData(_ *os.File, off int64) (int64, error) { return off, nil }

// Allocate fails, so the caller writes the bytes.
func Allocate(int, int64) error { return errors.ErrUnsupported }

// Clone fails, so the caller copies the bytes.
func Clone(_, _ int) error { return errors.ErrUnsupported }

// ListNonFiles returns the entries of a directory that are not regular files. It asks for the inode number of each.
func ListNonFiles(dir *os.File) (entries []Entry, _ error) {
	all, err := dir.ReadDir(-1)
	if err != nil {
		return nil, err
	}
	for _, entry := range all {
		if entry.Type().IsRegular() {
			continue
		}
		entries, err = appendUnlessFile(entries, dir, entry.Name())
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// BootOf returns "", so the caller assumes that the directory may have lost what wasn't synced.
func BootOf(string) string { return "" }

// Resident fails: POSIX doesn't tell what is in the page cache.
func Resident(_ int, _, _ int64) (int64, error) { return 0, errors.ErrUnsupported }

// Evict leaves the page cache to the kernel.
func Evict(_ int, _, _ int64) {}

// StartWriteback does nothing, so the next sync writes everything.
func StartWriteback(int) {}

// CreateInMemory creates a private file without a name in the temporary directory, because POSIX has none in memory.
func CreateInMemory(label string) (*os.File, error) { return CreateUnlinked("", label) }

// OpenToLend returns another descriptor of a file of CreateInMemory, and moves both to its start.
func OpenToLend(file *os.File) (*os.File, error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	fd, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), file.Name()), nil
}

// IsLent returns true, because POSIX can't tell whether a process still has a file of OpenToLend open.
func IsLent(*os.File) bool { return true }
