package daemon

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// sessionWait is how long the processes of a session may take to end after a signal.
const sessionWait = 5 * time.Second

// A session has all processes of a command. Its process group isn't enough: timeout(1) and others start a group of their own.
// The number is the ID of the command's process.
type session int

// signal sends a signal to all processes, and lets stopped ones handle it.
func (s session) signal(sig syscall.Signal) {
	for _, group := range system.GroupsOfSession(int(s)) {
		_ = unix.Kill(-group, sig) // it may just have ended
		_ = unix.Kill(-group, unix.SIGCONT)
	}
}

// await waits some time for the end of all processes. Meanwhile it calls a function again and again.
func (s session) await(meanwhile func()) {
	const pause = 10 * time.Millisecond
	for end := time.Now().Add(sessionWait); len(system.GroupsOfSession(int(s))) > 0 && time.Now().Before(end); time.Sleep(pause) {
		meanwhile()
	}
}

// kill kills all processes, also those that are started meanwhile.
func (s session) kill() { s.await(func() { s.signal(unix.SIGKILL) }) }

// end ends the processes that a command has left, because they must not work beside the next run. They get SIGTERM unless they
// have got a signal, and then some time.
func (s session) end(hasSignal bool) {
	if !hasSignal {
		s.signal(unix.SIGTERM)
	}
	s.await(func() {})
	s.kill()
}

// WatcherArgument is the only argument of a process that must call Watch.
const WatcherArgument = "--watch-command"

// A watcher is a process that kills a session if this process dies. The kernel could only kill a process group.
type watcher struct {
	cmd   *exec.Cmd
	input io.Writer
}

func startWatcher() (*watcher, error) {
	path, err := system.Executable()
	if err != nil {
		return nil, err
	}
	apart := &syscall.SysProcAttr{Setsid: true} // a signal for this process's group must not end it
	cmd := &exec.Cmd{Path: path, Args: []string{"klogfs", WatcherArgument}, SysProcAttr: apart}
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &watcher{cmd, input}, nil
}

// watch names the session to kill, or none with 0.
func (w *watcher) watch(s session) error {
	_, err := fmt.Fprintln(w.input, s)
	return err
}

// stop returns when the watcher has ended, because it shares the lock of a flock(1) around this process.
func (w *watcher) stop() {
	_ = w.cmd.Process.Kill() // it may have ended
	_ = w.cmd.Wait()         // it only reports the kill
}

// Watch is the work of a watcher. It reads a session from each line, and kills the last one at the end of its input.
func Watch(input io.Reader) {
	lines := bufio.NewReader(input)
	var last session
	for {
		if _, err := fmt.Fscanln(lines, &last); err != nil {
			break
		}
	}
	if last != 0 {
		last.kill()
	}
}
