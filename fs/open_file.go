package fs

import (
	"context"
	"slices"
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
	m   *Mount
	ino uint64
	// shownIno has another number that the kernel may have for the file. It is nil unless the file is a view.
	shownIno *atomic.Uint64
	// generation is that of the node. If hasOwnNode is set, it distinguishes the open files of a process: see write_identity.go.
	generation uint32
	hasOwnNode bool
	// mode is O_RDONLY, O_WRONLY or O_RDWR, the same for all descriptors of the open file.
	mode uint64
	// opener is the thread that opened the file, and process is its process. Only that and its descendants have
	// descriptors of this open file.
	opener, process uint32
	// user is the thread that used the file last.
	user uint32
}

// newOpenFile returns the openFile for a file that the caller opens.
func (n *node) newOpenFile(ctx context.Context, flags uint32) openFile {
	thread := callerID(ctx)
	id := n.StableAttr()
	return openFile{
		m: n.m, ino: id.Ino, generation: uint32(id.Gen), mode: uint64(flags & syscall.O_ACCMODE),
		opener: thread, process: processOf(thread), user: thread,
	}
}

// closeKind is what klogfs knows about a close(2).
type closeKind int

const (
	// stillOpen means that a process that may continue has another descriptor.
	stillOpen closeKind = iota
	// lastClose means that no such process has one.
	lastClose
	// hiddenFiles means that klogfs may not see the descriptors of such a process, as for another user.
	hiddenFiles
	// hiddenProcess means that the closing process isn't in /proc, because of a PID namespace or hidepid.
	hiddenProcess
)

// classifyClose looks for descriptors in the process of a closing thread, in the one that used the file last, and in
// their ancestors up to the opener.
func (f *openFile) classifyClose(thread uint32) closeKind {
	if !isVisible(thread) {
		return hiddenProcess
	}
	kind := lastClose
	var searched []uint32
	for _, from := range slices.Compact([]uint32{thread, f.user}) {
		family := f.upToOpener(from)
		for i, process := range slices.Backward(family) { // the opener is the most likely one
			if slices.Contains(searched, process) {
				continue
			}
			searched = append(searched, process)
			open, err := f.isOpenIn(process)
			if !open && err == nil && (from != thread || i > 0) {
				// That process runs, and may just have moved its descriptor. It can't do so again: its close waits for this one.
				open, err = f.isOpenIn(process)
			}
			if open {
				return stillOpen
			}
			// The ancestors of an orphan, such as init, have never had the file.
			if err != nil && (i == 0 || slices.Contains(family, f.process)) {
				kind = hiddenFiles
			}
		}
	}
	return kind
}

// upToOpener returns the process of a thread, and its ancestors up to the opener.
func (f *openFile) upToOpener(thread uint32) (family []uint32) {
	for process := processOf(thread); process != 0; process = parentOf(process) {
		family = append(family, process)
		if process == f.process {
			break
		}
	}
	return family
}

// isLastClose reports whether a close by a thread is the last one. If klogfs can't see descriptors, a close by the process
// that used the file last counts as the last one. If it can't see the process, none does: Release must be used instead.
func (f *openFile) isLastClose(thread uint32) bool {
	kind := f.classifyClose(thread)
	return kind == lastClose || kind == hiddenFiles && inSameProcess(thread, f.user)
}

// isOpenInUser reports whether the process that used the file last has it open, or may have.
func (f *openFile) isOpenInUser() bool {
	open, err := f.isOpenIn(f.user)
	return open || err != nil
}

// hasNumber reports whether an inode number in /proc is that of the file.
func (f *openFile) hasNumber(ino string) bool {
	return ino == strconv.FormatUint(f.ino, 10) || f.shownIno != nil && ino == strconv.FormatUint(f.shownIno.Load(), 10)
}
