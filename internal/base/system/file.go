package system

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// OpenQuietly opens a file or directory read-only without updating its access time. Only Linux allows that, and only to
// the owner and to root. Otherwise the access time changes.
func OpenQuietly(name string, flags int) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|noAccessTime|flags, 0)
	if errors.Is(err, fs.ErrPermission) {
		return os.OpenFile(name, os.O_RDONLY|flags, 0)
	}
	return f, err
}

// SetModTime sets the modification time and the access time of an open file.
func SetModTime(fd int, modified time.Time) error {
	t := unix.NsecToTimeval(modified.UnixNano())
	return os.NewSyscallError("futimes", unix.Futimes(fd, []unix.Timeval{t, t}))
}

// LongAgo returns a modification time before that of any other file. It avoids 0, which can stand for a missing time.
func LongAgo() time.Time { return time.UnixMicro(1) }

// Space describes a file system, in bytes.
type Space struct {
	Total int64
	// Free is what any user may fill. FreeForRoot includes the blocks that are reserved for root.
	Free, FreeForRoot int64
}

// SpaceOf asks the file system that contains a path. The kernel never answers that from its cache.
func SpaceOf(path string) (Space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return Space{}, err
	}
	block := uint64(st.Bsize)
	return Space{Total: int64(st.Blocks * block), Free: int64(st.Bavail * block), FreeForRoot: int64(st.Bfree * block)}, nil
}

// DeviceOf returns a number that identifies the file system of a path.
func DeviceOf(path string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Stat(path, &st)
	return uint64(st.Dev), err //nolint:unconvert // the field's type depends on the system
}

// Entry is an entry of a directory.
type Entry struct {
	Name  string
	Inode uint64
	IsDir bool
}

// appendUnlessFile asks for an entry of a directory, and appends it unless it is a regular file or was removed.
func appendUnlessFile(entries []Entry, dir *os.File, name string) ([]Entry, error) {
	info, err := os.Lstat(filepath.Join(dir.Name(), name))
	if errors.Is(err, fs.ErrNotExist) {
		return entries, nil
	}
	if err != nil || info.Mode().IsRegular() {
		return entries, err
	}
	return append(entries, Entry{Name: name, Inode: info.Sys().(*syscall.Stat_t).Ino, IsDir: info.IsDir()}), nil
}
