package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"klogfs/internal/base/system"
)

// The exit codes that shells have for a command without one of its own.
const (
	exitNotExecutable = 126
	exitNotFound      = 127
	exitSignal        = 128
)

// A Command is a program that runs while this process serves it. It has this process's standard input and outputs,
// and gets its signals.
type Command struct {
	cmd *exec.Cmd
	job job
	// onStart may be nil.
	onStart func(pid int)

	mu sync.Mutex
	// early is a signal that came before the start, or 0.
	early syscall.Signal
	ended bool
}

// A StartError is returned if a command can't be started.
type StartError struct {
	// Code is the exit code that a shell would have.
	Code int
	text string
}

// Error names the command and the reason.
func (e *StartError) Error() string { return e.text }

func startError(name string, err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		return &StartError{exitNotFound, name + ": command not found"}
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	return &StartError{exitNotExecutable, fmt.Sprintf("can't run %s: %v", name, err)}
}

// FindCommand looks for the program that the first word names.
func FindCommand(words []string) (*Command, error) {
	path, err := exec.LookPath(words[0])
	if err != nil && !errors.Is(err, exec.ErrDot) { // like a shell, it follows a PATH with relative directories
		return nil, startError(words[0], err)
	}
	cmd := &exec.Cmd{Path: path, Args: words, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	return &Command{cmd: cmd, job: newJob()}, nil
}

// UntilSignal is like the function UntilSignal until the command starts. From then on, the command gets the signals.
func (c *Command) UntilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // if it were ignored, the command would inherit that
	received := make(chan os.Signal, 8)
	signal.Notify(received, append(endingSignals(), syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)...)
	stop := sync.OnceFunc(func() {
		cancel()
		signal.Stop(received)
		close(received)
	})
	go func() {
		for sig := range received {
			if !c.pass(sig.(syscall.Signal)) {
				cancel()
				time.AfterFunc(time.Second, stop)
			}
		}
	}()
	return ctx, stop
}

// pass passes a signal on, and reports whether the command is running.
func (c *Command) pass(sig syscall.Signal) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ended:
		return false
	case c.cmd.Process == nil:
		c.early = sig
		return false
	}
	c.job.signal(c.cmd.Process, sig)
	return true
}

// Run runs the command with additional variables, and waits for its end. After an early signal, it does nothing.
func (c *Command) Run(variables []string, log *slog.Logger) error {
	runtime.LockOSThread() // the command is killed when the thread that has started it ends
	defer runtime.UnlockOSThread()
	started, err := c.start(variables)
	if !started {
		return err
	}
	release, err := system.Tether(c.cmd.Process.Pid, c.job.ownGroup)
	defer release()
	if err != nil && !errors.Is(err, syscall.ESRCH) {
		log.Warn("if klogfs is killed, the children of the command will go on", slog.Any("cause", err))
	}
	if c.onStart != nil {
		c.onStart(c.cmd.Process.Pid)
	}
	err = c.cmd.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	if c.cmd.ProcessState != nil { // ExitCode tells how it has ended
		return nil
	}
	return err
}

func (c *Command) start(variables []string) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.early != 0 {
		return false, nil
	}
	c.cmd.Env = append(os.Environ(), variables...)
	c.cmd.SysProcAttr = system.ChildAttributes(c.job.ownGroup)
	if c.job.ownSession {
		c.cmd.SysProcAttr.Setpgid = false // a new session has a new group
		c.cmd.SysProcAttr.Setsid = true
	}
	err := c.cmd.Start()
	if errors.Is(err, os.ErrNotExist) { // FindCommand has found the file itself
		const advice = ": its interpreter is missing: check the line with #!, which must not end with CRLF"
		return false, &StartError{exitNotFound, c.cmd.Args[0] + advice}
	}
	if err != nil {
		return false, startError(c.cmd.Args[0], err)
	}
	return true, nil
}

// ExitCode returns the code that a shell would report for the command, or for the signal that has kept it from starting.
// Otherwise it returns 0.
func (c *Command) ExitCode() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.early != 0 {
		return exitSignal + int(c.early)
	}
	if c.cmd.ProcessState == nil {
		return 0
	}
	status := c.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return exitSignal + int(status.Signal())
	}
	return status.ExitStatus()
}
