package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// childrenWait is how long the children of a command may take to end, if the command itself has failed.
const childrenWait = 5 * time.Second

// ErrInterrupted is returned if a signal has come before a command had succeeded.
var ErrInterrupted = fmt.Errorf("interrupted: %w", context.Canceled)

// A Worker runs a command again and again, each time with another input.
//
// Each run has a session of its own, also in a terminal. So all of its processes get the signals, and die with this process.
type Worker struct {
	path  string
	words []string
	// current is nil between two runs.
	current atomic.Pointer[Command]
	// first keeps the first signal. stop ends the context of UntilSignal.
	first chan os.Signal
	stop  context.CancelFunc
}

// FindWorker looks for the program that the first word names.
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
		err = c.Run(variables, log)
	}
	if c.cmd.ProcessState != nil && (c.ExitCode() != 0 || w.isInterrupted()) {
		endGroup(c.cmd.Process.Pid, len(w.first) > 0, log)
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

// endGroup ends the processes that a command has left, because they must not work beside the next run. They get SIGTERM unless they
// have got a signal, and then some time.
func endGroup(group int, hasSignal bool, log *slog.Logger) {
	const pause = 10 * time.Millisecond
	if unix.Kill(-group, 0) != nil {
		return
	}
	defer tether(group, true, log)()
	if !hasSignal {
		_ = unix.Kill(-group, unix.SIGTERM) // they may just have ended
	}
	for end := time.Now().Add(childrenWait); unix.Kill(-group, 0) == nil; time.Sleep(pause) {
		if time.Now().After(end) {
			_ = unix.Kill(-group, unix.SIGKILL) // as above
			return
		}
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
