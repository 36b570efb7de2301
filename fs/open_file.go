package fs

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
)

// openFile determines which close(2) is the last one.
//
// Every process that a shell starts has copies of the shell's descriptors, and closes them when
// it exits. In `(cat a; echo) > write`, cat closes the file in the middle of a line. So a close
// isn't the last one while a process that may continue has the file open.
type openFile struct {
	ino uint64
	// shownIno has another number that the kernel may have for the file. It is nil unless the file is a view.
	shownIno *atomic.Uint64
	// mode is O_RDONLY, O_WRONLY or O_RDWR, the same for all descriptors of the open file.
	mode uint64
	// opener is the thread that opened the file. Only it and its descendants have
	// descriptors of this open file.
	opener uint32
	// user is the thread that used the file last.
	user uint32
}

// newOpenFile returns the openFile for a file that the caller opens.
func (n *node) newOpenFile(ctx context.Context, flags uint32) openFile {
	pid := callerID(ctx)
	return openFile{ino: n.StableAttr().Ino, mode: uint64(flags & syscall.O_ACCMODE), opener: pid, user: pid}
}

// isLastClose reports whether a close by a thread is the last one: neither its process, nor the
// one that used the file last, nor an ancestor of these has the file open. If the kernel doesn't
// let klogfs see which files they have open, a close by the process that used the file last
// counts as the last one. It always returns false for a process that klogfs can't see at all, for
// instance one in another container; Release must then be used instead.
func (f *openFile) isLastClose(pid uint32) bool {
	opener := processField(fmt.Sprint(f.opener), "Tgid")
	visible := pid != 0
	for _, from := range []uint32{pid, f.user} {
		for id := processField(fmt.Sprint(from), "Tgid"); id != "" && id != "0"; id = processField(id, "PPid") {
			open, err := f.isOpenIn(id)
			if open {
				return false
			}
			visible = visible && !errors.Is(err, iofs.ErrPermission)
			if id == opener {
				break
			}
		}
	}
	return visible || inSameProcess(pid, f.user)
}

// isOpenInUser reports whether the process that used the file last has it open, or may have.
func (f *openFile) isOpenInUser() bool {
	open, err := f.isOpenIn(fmt.Sprint(f.user))
	return open || errors.Is(err, iofs.ErrPermission)
}

// hasNumber reports whether an inode number in /proc is that of the file.
func (f *openFile) hasNumber(ino string) bool {
	return ino == strconv.FormatUint(f.ino, 10) || f.shownIno != nil && ino == strconv.FormatUint(f.shownIno.Load(), 10)
}

// isOpenIn reports whether a process has a descriptor of the file with this mode. Inode numbers
// identify the file, because no other file system has such large ones. isOpenIn must not access
// the file itself: klogfs would wait for itself.
func (f *openFile) isOpenIn(id string) (bool, error) {
	dir := filepath.Join("/proc", id, "fdinfo")
	fds, err := os.ReadDir(dir)
	for _, fd := range fds {
		info, err := os.ReadFile(filepath.Join(dir, fd.Name()))
		if errors.Is(err, iofs.ErrPermission) {
			return false, err
		}
		if err != nil {
			continue // closed in the meantime
		}
		ino := procField(info, "ino")
		if ino == "" { // before Linux 5.14
			return false, iofs.ErrPermission
		}
		flags, err := strconv.ParseUint(procField(info, "flags"), 8, 64)
		if err == nil && flags&syscall.O_ACCMODE == f.mode && f.hasNumber(ino) {
			return true, nil
		}
	}
	if errors.Is(err, syscall.ESRCH) {
		err = nil // the process has ended
	}
	return false, err
}
