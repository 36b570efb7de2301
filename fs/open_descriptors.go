package fs

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/base/system"
)

// isOpenIn reports whether a process has a descriptor of the file. It returns an error if that is unknown. It must not
// access the file itself: klogfs would wait for itself.
func (f *openFile) isOpenIn(process uint32) (bool, error) {
	if !f.hasOwnNode {
		return f.searchDescriptors(process)
	}
	// A kernel may lock the links in /proc while execve(2) closes files. Then the search ends only after the request.
	const limit = 5 * time.Second
	var open bool
	done := make(chan error, 1)
	go func() {
		var err error
		open, err = f.searchDescriptors(process)
		done <- err
	}()
	select {
	case err := <-done:
		return open, err
	case <-time.After(limit):
		return true, nil
	}
}

func (f *openFile) searchDescriptors(process uint32) (bool, error) {
	dir := fmt.Sprint("/proc/", process)
	fds, err := listProc(dir + "/fdinfo") // only root may list fd of a process that exits
	if err != nil {
		return false, unlessGone(err)
	}
	isOtherNode := func(string) bool { return false }
	if f.hasOwnNode {
		links, err := syscall.Open(dir+"/fd", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == nil { // otherwise fdinfo decides
			defer func() { _ = syscall.Close(links) }() // it was only read
			isOtherNode = func(fd string) bool { return system.IsOtherNode(links, fd, f.generation) }
		}
	}
	for _, fd := range fds {
		if isOtherNode(fd) {
			continue
		}
		matches, err := f.matchesInfo(dir, fd)
		if err != nil {
			return false, err
		}
		if matches && !isOtherNode(fd) { // another thread may have reused the number
			return true, nil
		}
	}
	return false, nil
}

// matchesInfo reports whether a descriptor has the file's inode number, mode and file system.
func (f *openFile) matchesInfo(dir, fd string) (bool, error) {
	info, err := readProc(dir + "/fdinfo/" + fd)
	if err != nil {
		return false, unlessGone(err)
	}
	ino := procField(info, "ino")
	if ino == "" { // before Linux 5.14
		return false, errors.ErrUnsupported
	}
	flags, err := strconv.ParseUint(procField(info, "flags"), 8, 64)
	if err != nil {
		return false, err
	}
	return flags&syscall.O_ACCMODE == f.mode && f.hasNumber(ino) && !f.m.isOtherMount(dir, procField(info, "mnt_id")), nil
}

// isOtherMount reports whether a mount of a process is known to show another file system. Two stores have the same
// inode numbers, and one store has several mount IDs in containers.
func (m *Mount) isOtherMount(dir, id string) bool {
	if m.mountID == 0 || id == strconv.Itoa(m.mountID) {
		return false
	}
	mounts, _ := os.ReadFile(dir + "/mountinfo") // without it, nothing is known
	for line := range strings.Lines(string(mounts)) {
		if strings.HasPrefix(line, id+" ") {
			const device = 2 // the index of the field
			return strings.Fields(line)[device] != fmt.Sprint("0:", m.device)
		}
	}
	return false
}

// unlessGone returns an error from /proc, unless it says that the process has ended or the descriptor was closed.
func unlessGone(err error) error {
	if errors.Is(err, iofs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

func listProc(dir string) ([]string, error) {
	fd, err := syscall.Open(dir, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), dir)
	defer func() { _ = f.Close() }() // it was only read
	return f.Readdirnames(0)
}

// readProc returns the first lines of a file in /proc, with a third of the system calls of os.ReadFile.
func readProc(name string) ([]byte, error) {
	fd, err := syscall.Open(name, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = syscall.Close(fd) }() // it was only read
	b := make([]byte, 512)
	n, err := syscall.Read(fd, b)
	return b[:max(n, 0)], err
}
