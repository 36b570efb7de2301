package daemon

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// A job decides how signals reach a Command, so that it gets each of them once.
//
// In a terminal, the command stays in this process's group. So it can read the keyboard, and Ctrl-C and Ctrl-Z reach it
// directly. Elsewhere it has a group of its own, and a signal for this process's group reaches it only by being passed on.
type job struct {
	ownGroup bool
	// ownSession also takes the terminal from the command. It needs ownGroup.
	ownSession bool
	// terminal is a descriptor of the controlling terminal, unless ownGroup is set.
	terminal int
}

func newJob() job {
	for _, fd := range []int{unix.Stdin, unix.Stdout, unix.Stderr} {
		if _, err := system.ForegroundGroup(fd); err == nil {
			return job{terminal: fd}
		}
	}
	return job{ownGroup: true}
}

// signal sends a signal that this process has received, unless the terminal has done that.
func (j job) signal(p *os.Process, sig syscall.Signal) {
	fromKeyboard := sig == syscall.SIGINT || sig == syscall.SIGQUIT
	switch {
	case j.ownSession:
		session(p.Pid).signal(sig)
	case j.ownGroup:
		_ = unix.Kill(-p.Pid, sig) // it may just have ended
	case !fromKeyboard || !j.hasKeyboard(p):
		_ = p.Signal(sig) // as above
	}
}

// hasKeyboard reports whether a process is in the terminal's foreground group, together with this one.
func (j job) hasKeyboard(p *os.Process) bool {
	foreground, err := system.ForegroundGroup(j.terminal)
	if err != nil || foreground != unix.Getpgrp() {
		return false
	}
	group, err := unix.Getpgid(p.Pid)
	return err == nil && group == foreground
}
