package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// ErrInterrupted is returned if a signal has come before a command had succeeded.
var ErrInterrupted = fmt.Errorf("interrupted: %w", context.Canceled)

// A Worker runs a command again and again, each time with another input.
//
// Each run has a session of its own, also in a terminal. So all of its processes get the signals, and die with this process.
type Worker struct {
	path  string
	words []string
	// watcher is nil before the first run.
	watcher *watcher
	// current is nil between two runs.
	current atomic.Pointer[Command]
	// first keeps the first signal. stop ends the context of UntilSignal.
	first chan os.Signal
	stop  context.CancelFunc
}

// FindWorker looks for the program that the first word names. The caller must call Close.
func FindWorker(words []string) (*Worker, error) {
	c, err := FindCommand(words)
	if err != nil {
		return nil, err
	}
	return &Worker{path: c.cmd.Path, words: words, first: make(chan os.Signal, 1)}, nil
}

// UntilSignal passes signals on to the command. Its context ends after a signal, once no command runs. Call it before Run.
func (w *Worker) UntilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	w.stop = cancel
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // if it were ignored, the command would inherit that
	signal.Notify(w.first, endingSignals()...)
	received := make(chan os.Signal, 8)
	signal.Notify(received, endingSignals()...)
	go func() {
		for sig := range received {
			if c := w.current.Load(); c != nil {
				c.pass(sig.(syscall.Signal))
			}
			if w.current.Load() == nil {
				cancel()
			}
		}
	}()
	return ctx, func() {
		cancel()
		signal.Stop(w.first)
		signal.Stop(received)
		close(received)
	}
}

// isInterrupted reports whether a signal has come. systemd sends it to the command, too, which may end before Go has passed it
// on to a channel.
func (w *Worker) isInterrupted() bool {
	probe := make(chan os.Signal, 1)
	signal.Notify(probe, syscall.SIGTERM)
	signal.Stop(probe) // it waits until all signals so far are delivered
	return len(w.first) > 0
}

// Run runs the command with additional variables. It returns nil only if that exits with 0, and no signal has come.
func (w *Worker) Run(input *os.File, variables []string, log *slog.Logger) error {
	c := &Command{
		cmd: &exec.Cmd{Path: w.path, Args: w.words, Stdin: input, Stdout: os.Stdout, Stderr: os.Stderr},
		job: job{ownGroup: true, ownSession: true},
	}
	w.current.Store(c)
	var err error
	if len(w.first) == 0 {
		err = w.await(c, variables, log)
	}
	w.current.Store(nil)
	switch {
	case w.isInterrupted(): // many programs exit with 0 after a signal
		w.stop()
		return ErrInterrupted
	case err != nil:
		return errors.New(err.Error()) // the exit code of a StartError is not that of klogfs
	case c.ExitCode() != 0:
		return &ExitError{c.cmd.ProcessState}
	}
	return nil
}

// await runs a command under the watcher. Unless it succeeds, all its processes end.
func (w *Worker) await(c *Command, variables []string, log *slog.Logger) (err error) {
	if w.watcher == nil {
		if w.watcher, err = startWatcher(); err != nil {
			return fmt.Errorf("start the process that watches the command: %w", err)
		}
	}
	var lost error
	c.onStart = func(pid int) { lost = w.watcher.watch(session(pid)) }
	if err := c.Run(variables, log); err != nil || c.cmd.Process == nil {
		return err
	}
	if c.ExitCode() != 0 || w.isInterrupted() {
		session(c.cmd.Process.Pid).end(len(w.first) > 0)
	}
	if lost = cmp.Or(lost, w.watcher.watch(0)); lost != nil {
		return fmt.Errorf("the process that watches the command was killed, so its batch isn't committed: run again: %w", lost)
	}
	return nil
}

// Close ends the watcher.
func (w *Worker) Close() {
	if w.watcher != nil {
		w.watcher.stop()
	}
}

// An ExitError tells how a command has failed.
type ExitError struct{ state *os.ProcessState }

// Error returns the exit code or the signal.
func (e *ExitError) Error() string {
	if status := e.state.Sys().(syscall.WaitStatus); status.Signaled() {
		return fmt.Sprintf("was killed by %s (exit code %d)", unix.SignalName(status.Signal()), exitSignal+int(status.Signal()))
	}
	return fmt.Sprintf("has failed with exit code %d", e.state.ExitCode())
}

// IsBrokenPipe reports whether the command has ended because its output has no reader.
func (e *ExitError) IsBrokenPipe() bool {
	status := e.state.Sys().(syscall.WaitStatus)
	return status.Signal() == syscall.SIGPIPE || status.ExitStatus() == exitSignal+int(syscall.SIGPIPE)
}
