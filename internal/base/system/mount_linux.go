//go:build linux && !portable

package system

import (
	"encoding/binary"
	"errors"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// IsFUSE reports whether a path is in a FUSE mount.
func IsFUSE(path string) (bool, error) {
	var st unix.Statfs_t
	err := unix.Statfs(path, &st)
	return err == nil && st.Type == unix.FUSE_SUPER_MAGIC, err
}

// IsStacked reports whether a directory is on overlayfs or FUSE, or may be.
func IsStacked(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) != nil || st.Type == unix.OVERLAYFS_SUPER_MAGIC || st.Type == unix.FUSE_SUPER_MAGIC
}

// MayMount reports whether a set of capabilities allows mount(2).
func MayMount(capabilities uint64) bool { return capabilities&(1<<unix.CAP_SYS_ADMIN) != 0 }

// Unmount removes a mount that has no open files.
func Unmount(point string) error { return unix.Unmount(point, 0) }

// Detach removes a mount from the tree, even while files are open.
func Detach(point string) error { return unix.Unmount(point, unix.MNT_DETACH) }

// Ask sends an ioctl(2) that fills a buffer, and returns its result.
func Ask(f *os.File, request uintptr, answer []byte) (int, error) {
	n, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(&answer[0])))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// MarkDir marks an open directory until it is closed. The mark is a lock for reading, which conflicts with no broker's lock.
func MarkDir(dir *os.File) error {
	return unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK})
}

// IsDirMarked reports whether MarkDir has marked a directory through another descriptor.
func IsDirMarked(dir *os.File) bool {
	lock, err := conflictingLock(dir)
	return err == nil && lock.Type != unix.F_UNLCK
}

// IsAccessCall reports whether a number is that of a system call like open(2) or access(2).
func IsAccessCall(number int) bool {
	const open, access = 2, 21 // only amd64 still has these
	switch number {
	case unix.SYS_OPENAT, unix.SYS_OPENAT2, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_INOTIFY_ADD_WATCH:
		return true
	}
	return runtime.GOARCH == "amd64" && (number == open || number == access)
}

// IsSpliceCall reports whether a number is that of splice(2) or sendfile(2).
func IsSpliceCall(number int) bool { return number == unix.SYS_SPLICE || number == unix.SYS_SENDFILE }

// IsOtherNode reports whether a link in a directory is known not to lead to a FUSE node with a generation. The kernel
// answers without a request to the file system.
func IsOtherNode(dir int, link string, generation uint32) bool {
	const size, generationAt = 12, 8 // the node's ID comes first
	handle, _, err := unix.NameToHandleAt(dir, link, unix.AT_SYMLINK_FOLLOW)
	if err != nil {
		return errors.Is(err, unix.ENOENT)
	}
	return handle.Size() != size || binary.NativeEndian.Uint32(handle.Bytes()[generationAt:]) != generation
}

// IsThreadOf reports whether a thread is known to belong to a process. It sends no signal.
func IsThreadOf(thread, process int) bool { return unix.Tgkill(process, thread, 0) == nil }
