//go:build !linux || portable

package system

import (
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// Executable returns a path that starts this program.
func Executable() (string, error) { return os.Executable() }

// NameProcess does nothing: a process that was started through Executable has the program's name.
func NameProcess(string) error { return nil }

// ForegroundGroup returns the foreground process group of the controlling terminal. It fails for any other descriptor.
func ForegroundGroup(terminal int) (int, error) {
	if !term.IsTerminal(terminal) { // on macOS, pipes and sockets answer this request, too
		return 0, unix.ENOTTY
	}
	return unix.IoctlGetInt(terminal, unix.TIOCGPGRP)
}

// ChildAttributes returns the attributes of a child for Tether.
func ChildAttributes(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: ownGroup}
}

// Tether has a child killed, with its own group if it has one, if this process dies before it calls release. The caller must
// call release even after an error.
//
// A shell does that when it reads the end of a pipe that only this process can write. It has its own session, so that no
// signal for the terminal or for this process's group ends it first.
func Tether(pid int, ownGroup bool) (release func(), err error) {
	if ownGroup {
		pid = -pid
	}
	watcher := exec.Command("/bin/sh", "-c", `read -r line || kill -s KILL -- "$1"`, "tether", strconv.Itoa(pid))
	watcher.Env = []string{}
	watcher.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := watcher.StdinPipe()
	if err == nil {
		err = watcher.Start()
	}
	if err != nil {
		return func() {}, err
	}
	return func() {
		_, _ = io.WriteString(pipe, "\n") // it fails only if the shell has ended
		_ = watcher.Wait()                // as above
	}, nil
}

// GroupsOfSession returns only the first process group of a session, if it still exists, because POSIX can't list processes.
func GroupsOfSession(session int) []int {
	if unix.Kill(-session, 0) != nil {
		return nil
	}
	return []int{session}
}
