package caller

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"klogfs/internal/base/system"
)

// A Mount identifies a mount in /proc.
type Mount struct {
	// ID is 0 if the mount is unknown. Device is the minor number, which also distinguishes it from a later mount at the same path.
	ID, Device int
}

// A Descriptor is what the descriptors of an open file look like in /proc.
type Descriptor struct {
	Mount Mount
	Ino   uint64
	// ShownIno has another number that the kernel may have for the file. It is nil unless the file is a view.
	ShownIno *atomic.Uint64
	// Mode is O_RDONLY, O_WRONLY or O_RDWR.
	Mode uint32
	// HasOwnNode is set if a process has each open file on another node. The node's Generation then tells them apart.
	HasOwnNode bool
	Generation uint32
}

// IsOpenIn reports whether a process has the descriptor. It returns an error if that is unknown.
func (d *Descriptor) IsOpenIn(process ID) (bool, error) {
	if !d.HasOwnNode {
		return d.Search(process)
	}
	// A kernel may lock the links in /proc while execve(2) closes files. Then the search ends only after the request.
	const limit = 5 * time.Second
	var open bool
	done := make(chan error, 1)
	go func() {
		var err error
		open, err = d.Search(process)
		done <- err
	}()
	select {
	case err := <-done:
		return open, err
	case <-time.After(limit):
		return true, nil
	}
}

// Search is like IsOpenIn without a time limit. That is enough for a process that waits in open(2).
func (d *Descriptor) Search(process ID) (bool, error) {
	fds, err := listProc(process.path("fdinfo")) // only root may list fd of a process that exits
	if err != nil {
		return false, unlessGone(err)
	}
	isOtherNode := func(string) bool { return false }
	if d.HasOwnNode {
		links, err := syscall.Open(process.path("fd"), syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == nil { // otherwise fdinfo decides
			defer func() { _ = syscall.Close(links) }() // it was only read
			isOtherNode = func(fd string) bool { return system.IsOtherNode(links, fd, d.Generation) }
		}
	}
	for _, fd := range fds {
		if isOtherNode(fd) {
			continue
		}
		info, err := process.info(fd)
		if unlessGone(err) != nil {
			return false, err
		}
		if err == nil && d.matches(process, info) && !isOtherNode(fd) { // another thread may have reused the number
			return true, nil
		}
	}
	return false, nil
}

// IsInputOf reports whether a thread's standard input is known to have the file's inode number.
func (d *Descriptor) IsInputOf(thread ID) bool {
	info, err := thread.info("0")
	return err == nil && d.hasNumber(info.ino)
}

// ReadsOtherFile reports whether a thread is known to have another file with a name open for reading. The thread must wait in open(2).
func (d *Descriptor) ReadsOtherFile(thread ID, name string) bool {
	fds, _ := listProc(thread.path("fd")) // without them, nothing is known
	for _, fd := range fds {
		target, err := os.Readlink(thread.path("fd/" + fd))
		if err != nil || path.Base(target) != name {
			continue
		}
		info, err := thread.info(fd)
		isSame := d.hasNumber(info.ino) && !d.Mount.isOther(thread, info.mountID)
		if err == nil && !isSame && info.flags&syscall.O_ACCMODE == syscall.O_RDONLY {
			return true
		}
	}
	return false
}

func (d *Descriptor) hasNumber(ino uint64) bool {
	return ino == d.Ino || d.ShownIno != nil && ino == d.ShownIno.Load()
}

func (d *Descriptor) matches(process ID, info fdInfo) bool {
	return info.flags&syscall.O_ACCMODE == uint64(d.Mode) && d.hasNumber(info.ino) && !d.Mount.isOther(process, info.mountID)
}

// isOther reports whether a mount of a process is known to show another file system. Two stores have the same
// inode numbers, and one store has several mount IDs in containers.
func (m Mount) isOther(process ID, mountID string) bool {
	if m.ID == 0 || mountID == strconv.Itoa(m.ID) {
		return false
	}
	for line := range strings.Lines(process.read("mountinfo")) {
		if strings.HasPrefix(line, mountID+" ") {
			const device = 2 // the index of the field
			return strings.Fields(line)[device] != fmt.Sprint("0:", m.Device)
		}
	}
	return false
}

// fdInfo is what /proc says about a descriptor.
type fdInfo struct {
	ino, flags uint64
	mountID    string
}

func (id ID) info(fd string) (fdInfo, error) {
	text, err := readStart(id.path("fdinfo/" + fd))
	if err != nil {
		return fdInfo{}, err
	}
	ino, inoErr := strconv.ParseUint(field(text, "ino"), 10, 64) // missing before Linux 5.14
	flags, flagsErr := strconv.ParseUint(field(text, "flags"), 8, 64)
	return fdInfo{ino, flags, field(text, "mnt_id")}, errors.Join(inoErr, flagsErr)
}
