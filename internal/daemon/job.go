package daemon

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A job decides how signals reach a Command, so that it gets each of them once.
//
// In a terminal, the command stays in this process's group. So it can read the keyboard, and Ctrl-C and Ctrl-Z reach it
// directly. Elsewhere it has a group of its own, and a signal for this process's group reaches it only by being passed on.
type job struct {
	ownGroup bool
	// terminal is a descriptor of the controlling terminal, unless ownGroup is set.
	terminal int
}

func newJob() job {
	for _, fd := range []int{unix.Stdin, unix.Stdout, unix.Stderr} {
		if _, err := unix.IoctlGetUint32(fd, unix.TIOCGPGRP); err == nil {
			return job{terminal: fd}
		}
	}
	return job{ownGroup: true}
}

// signal sends a signal that this process has received, unless the terminal has done that.
func (j job) signal(p *os.Process, sig syscall.Signal) {
	fromKeyboard := sig == syscall.SIGINT || sig == syscall.SIGQUIT
	switch {
	case j.ownGroup:
		_ = unix.Kill(-p.Pid, sig) // it may just have ended
	case !fromKeyboard || !j.hasKeyboard(p):
		_ = p.Signal(sig) // as above
	}
}

// hasKeyboard reports whether a process is in the terminal's foreground group, together with this one.
func (j job) hasKeyboard(p *os.Process) bool {
	foreground, err := unix.IoctlGetUint32(j.terminal, unix.TIOCGPGRP)
	if err != nil || int(foreground) != unix.Getpgrp() {
		return false
	}
	group, err := unix.Getpgid(p.Pid)
	return err == nil && group == int(foreground)
}

// tether makes the kernel kill the command's own group if this process dies before it calls release.
//
// When one end of a pipe is closed, the kernel signals the owner of the other end. This process has both ends, so its death
// does that, whichever is closed first.
func (j job) tether(leader *os.Process) (release func(), err error) {
	if !j.ownGroup {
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
	if err := errors.Join(set(unix.F_SETSIG, int(unix.SIGKILL)), set(unix.F_SETOWN, -leader.Pid)); err != nil {
		return release, err
	}
	return release, set(unix.F_SETFL, unix.O_ASYNC)
}
