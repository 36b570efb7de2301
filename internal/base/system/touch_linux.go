//go:build linux && !portable

package system

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// ReadOnlyMountFlags are the flags of mount(2) for a read-only FUSE mount.
const ReadOnlyMountFlags = unix.MS_RDONLY | unix.MS_NOSUID | unix.MS_NODEV

// OpenPath returns a descriptor that only names a file. It follows no last link, and starts no automount.
func OpenPath(dir int, path string) (int, error) {
	return unix.Openat(dir, path, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
}

// OpenWritable is like OpenPath for a mount point. It returns a private copy of the mount, which is never read-only.
// That needs CAP_SYS_ADMIN and Linux 5.12.
func OpenWritable(point string) (int, error) {
	const flags = unix.OPEN_TREE_CLONE | unix.OPEN_TREE_CLOEXEC | unix.AT_NO_AUTOMOUNT | unix.AT_SYMLINK_NOFOLLOW
	fd, err := unix.OpenTree(unix.AT_FDCWD, point, flags)
	if err != nil {
		return -1, fmt.Errorf("open_tree: %w", err)
	}
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_RDONLY}); err != nil {
		_ = unix.Close(fd) // nothing was written
		return -1, fmt.Errorf("mount_setattr: %w", err)
	}
	return fd, nil
}

// IsOnDevice reports whether a descriptor is known to be in the FUSE mount with a minor number. It sends no request to the mount.
func IsOnDevice(fd, minor int) bool {
	var st unix.Statx_t
	err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, 0, &st)
	return err == nil && st.Dev_major == 0 && int(st.Dev_minor) == minor
}

// CachedSize returns the size that the kernel has for a file. It sends no request to the mount.
func CachedSize(fd int) (uint64, error) {
	var st unix.Statx_t
	err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_SIZE, &st)
	return st.Size, err
}

// TouchModTime sets only the modification time of a file from OpenPath. For inotify, that is IN_MODIFY.
func TouchModTime(fd int) error {
	return unix.UtimesNano("/proc/self/fd/"+strconv.Itoa(fd), []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Nsec: unix.UTIME_NOW}})
}

// Reopen opens a file from OpenPath for reading, and closes it.
func Reopen(fd int) error {
	opened, err := unix.Open("/proc/self/fd/"+strconv.Itoa(fd), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return unix.Close(opened)
}

// HideFUSEFromChildren sets close-on-exec on the descriptors of /dev/fuse. go-fuse omits that if it mounts without fusermount3.
func HideFUSEFromChildren() error {
	entries, err := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		target, _ := os.Readlink("/proc/self/fd/" + entry.Name()) // it may have been closed since
		if fd, err := strconv.Atoi(entry.Name()); err == nil && target == "/dev/fuse" {
			unix.CloseOnExec(fd)
		}
	}
	return err
}
