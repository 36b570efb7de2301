//go:build linux && !portable

package system

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// Executable returns a path that starts this program, even if its file was replaced.
func Executable() (string, error) { return "/proc/self/exe", nil }

// NameProcess names this process for ps and pkill. A process that was started through Executable is named exe.
func NameProcess(name string) error { return os.WriteFile("/proc/self/comm", []byte(name), 0) }

// ForegroundGroup returns the foreground process group of the controlling terminal. It fails for any other descriptor.
func ForegroundGroup(terminal int) (int, error) {
	group, err := unix.IoctlGetUint32(terminal, unix.TIOCGPGRP)
	return int(group), err
}

// ChildAttributes returns the attributes of a child for Tether. The caller must stay on its thread until the child has ended,
// because the kernel kills the child when that thread ends.
func ChildAttributes(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: ownGroup, Pdeathsig: syscall.SIGKILL}
}

// Tether has a child killed, with its own group if it has one, if this process dies before it calls release. The caller must
// call release even after an error.
//
// When one end of a pipe is closed, the kernel signals the owner of the other end. This process has both ends, so its death
// does that, whichever is closed first.
func Tether(pid int, ownGroup bool) (release func(), err error) {
	if !ownGroup { // ChildAttributes is enough
		return func() {}, nil
	}
	ends := make([]int, 2)
	if err := unix.Pipe2(ends, unix.O_CLOEXEC); err != nil {
		return func() {}, err
	}
	set := func(command, value int) error {
		_, first := unix.FcntlInt(uintptr(ends[0]), command, value)
		_, second := unix.FcntlInt(uintptr(ends[1]), command, value)
		return errors.Join(first, second)
	}
	release = func() {
		_ = set(unix.F_SETFL, 0) // clearing a flag can't fail
		_ = unix.Close(ends[0])  // nothing was written
		_ = unix.Close(ends[1])
	}
	if err := errors.Join(set(unix.F_SETSIG, int(unix.SIGKILL)), set(unix.F_SETOWN, -pid)); err != nil {
		return release, err
	}
	return release, set(unix.F_SETFL, unix.O_ASYNC)
}

// GroupsOfSession returns the process groups of a session's living processes.
func GroupsOfSession(session int) (groups []int) {
	paths, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, path := range paths {
		stat, _ := os.ReadFile(path) // the process may have ended
		afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
		var state string
		var parent, group, ownSession int
		_, err := fmt.Sscan(string(afterName), &state, &parent, &group, &ownSession)
		if err == nil && ownSession == session && state != "Z" && !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	return groups
}
