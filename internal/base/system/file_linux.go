//go:build linux && !portable

package system

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Portable tells whether this build runs the portable files.
const Portable = false

// ErrDamagedFileSystem is the errno of a file system that has found its own structures damaged.
const ErrDamagedFileSystem = unix.EUCLEAN

const noAccessTime = unix.O_NOATIME

// SyncData makes the content and the size of a file durable.
func SyncData(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// SyncFileSystem makes everything durable on the file system of an open directory.
func SyncFileSystem(dir *os.File) error { return unix.Syncfs(int(dir.Fd())) }

// NextData returns the first position at or after off that is not in a hole. In a final hole, it returns the file's size. If the
// file system doesn't tell its holes, that is off.
func NextData(f *os.File, off int64) (int64, error) {
	at, err := unix.Seek(int(f.Fd()), off, unix.SEEK_DATA)
	switch {
	case err == nil:
		return at, nil
	case errors.Is(err, unix.ENXIO):
		info, err := f.Stat()
		if err != nil {
			return off, err
		}
		return max(info.Size(), off), nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EOPNOTSUPP):
		return off, nil
	}
	return off, fmt.Errorf("seek data in %s: %w", f.Name(), err)
}

// Allocate gives a file some bytes of the disk, and doesn't change its size. Not all file systems can do that.
func Allocate(fd int, size int64) error {
	for {
		err := unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, size)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Clone gives an empty file the blocks of another one. Not all file systems can do that.
func Clone(to, from int) error { return unix.IoctlFileClone(to, from) }

// ListNonFiles returns the entries of a directory that are not regular files. It uses getdents64(2), because package os
// doesn't return inode numbers.
func ListNonFiles(dir *os.File) (entries []Entry, err error) {
	buf := make([]byte, 64<<10)
	for {
		n, err := unix.ReadDirent(int(dir.Fd()), buf)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || n == 0 {
			return entries, os.NewSyscallError("getdents64", err)
		}
		for rest := buf[:n]; len(rest) > 0; {
			size := binary.NativeEndian.Uint16(rest[16:])
			entries, err = appendDirent(entries, dir, rest[:size])
			if err != nil {
				return nil, err
			}
			rest = rest[size:]
		}
	}
}

// appendDirent appends a linux_dirent64, unless it is a regular file. Some file systems tell neither the type nor the inode
// number.
func appendDirent(entries []Entry, dir *os.File, dirent []byte) ([]Entry, error) {
	const unknownInode = 1<<32 - 1 // from FUSE
	inode := binary.NativeEndian.Uint64(dirent)
	kind := dirent[18]
	name, _, _ := bytes.Cut(dirent[19:], []byte{0})
	switch {
	case string(name) == "." || string(name) == "..":
		return entries, nil
	case kind == unix.DT_UNKNOWN || inode == unknownInode:
		return appendUnlessFile(entries, dir, string(name))
	case kind == unix.DT_REG:
		return entries, nil
	}
	return append(entries, Entry{Name: string(name), Inode: inode, IsDir: kind == unix.DT_DIR}), nil
}

// BootOf returns a text that changes if a directory may have lost what wasn't synced: when the machine restarts, when its
// disk is attached again, or when it is copied. It begins with the inode number, and is empty if the machine doesn't tell its boot.
func BootOf(dir string) string {
	var st unix.Stat_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || unix.Stat(dir, &st) != nil {
		return ""
	}
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	parts := []string{strconv.FormatUint(st.Ino, 10), device, string(bytes.TrimSpace(boot))}
	for _, name := range []string{"/diskseq", "/../diskseq"} { // of a disk, or of the disk around a partition
		if attached, err := os.ReadFile("/sys/dev/block/" + device + name); err == nil {
			parts = append(parts, string(bytes.TrimSpace(attached)))
		}
	}
	return strings.Join(parts, " ")
}

// Resident returns how many of the n bytes from off are in the page cache. It may count up to a page too much or too little
// at both ends.
func Resident(fd int, off, n int64) (int64, error) {
	var st unix.Cachestat_t
	err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &st, 0)
	if err != nil { // before Linux 6.5, or for a file of another user
		return residentByMincore(fd, off, n)
	}
	return min(n, int64(st.Cache)*int64(unix.Getpagesize())), nil
}

// residentByMincore is like Resident, but uses mincore(2).
func residentByMincore(fd int, off, n int64) (int64, error) {
	page := int64(unix.Getpagesize())
	n += off % page
	off -= off % page
	b, err := unix.Mmap(fd, off, int(n), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, err
	}
	pages := make([]byte, (n+page-1)/page)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&b[0])), uintptr(n), uintptr(unsafe.Pointer(&pages[0])))
	if err := unix.Munmap(b); err != nil {
		return 0, err
	}
	if errno != 0 {
		return 0, errno
	}
	var resident int64
	for _, p := range pages {
		resident += int64(p & 1)
	}
	return min(n, resident*page), nil
}

// Evict advises the kernel to remove the n bytes from off from the page cache.
func Evict(fd int, off, n int64) {
	_ = unix.Fadvise(fd, off, n, unix.FADV_DONTNEED) // it is only advice
}

// StartWriteback begins to write a file to its disk, so that a later sync has less to do. That sync reports any error.
func StartWriteback(fd int) {
	_ = unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE)
}

// CreateInMemory creates a private file without a name, which is gone with its last descriptor. The label tells its purpose.
func CreateInMemory(label string) (*os.File, error) {
	fd, err := unix.MemfdCreate(label, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), label)
	if err := file.Chmod(0o600); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// OpenToLend opens a file of CreateInMemory for reading from its start, so that IsLent can tell when all readers have closed it.
func OpenToLend(file *os.File) (*os.File, error) {
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", file.Fd()))
}

// IsLent reports whether a process may still have a file of OpenToLend open.
func IsLent(file *os.File) bool {
	probe, err := OpenToLend(file)
	if err != nil {
		return true
	}
	_, err = unix.FcntlInt(probe.Fd(), unix.F_SETLEASE, unix.F_WRLCK) // only a file's single user gets this lease
	return errors.Join(err, probe.Close()) != nil
}
