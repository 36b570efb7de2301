package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Signals handles the signals that a mount's process receives. SIGINT and SIGTERM unmount
// the store. SIGHUP does the same in the foreground; a daemon reopens its log file instead.
// SIGQUIT prints all goroutines to the log, as a JVM prints its threads.
type Signals struct {
	received, quit chan os.Signal
	daemon         bool
	log            *slog.Logger
	out            io.Writer // the output of log
}

// HandleSignals starts to receive signals. Only SIGQUIT is handled before Serve is called.
func HandleSignals(log *slog.Logger, out io.Writer) *Signals {
	s := &Signals{received: make(chan os.Signal, 8), quit: make(chan os.Signal, 1), daemon: InBackground() || isDaemon(out), log: log, out: out}
	signal.Notify(s.received, syscall.SIGINT, syscall.SIGTERM)
	signal.Notify(s.quit, syscall.SIGQUIT)
	go s.printGoroutines()                           // even if opening the store hangs
	if s.daemon || !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signal.Notify(s.received, syscall.SIGHUP)
	}
	return s
}

// Stop stops to receive signals.
func (s *Signals) Stop() {
	signal.Stop(s.received)
	signal.Stop(s.quit)
	close(s.quit)
}

func (s *Signals) printGoroutines() {
	for range s.quit {
		_, err := s.out.Write(allStacks())
		if err != nil {
			s.log.Error("print goroutines", slog.Any("cause", err))
		}
	}
}

// allStacks returns the stacks of all goroutines. Importing runtime/pprof for that would turn on the memory profiler.
func allStacks() []byte {
	for size := 1 << 20; ; size *= 2 {
		text := make([]byte, size)
		n := runtime.Stack(text, true)
		if n < size {
			return text[:n]
		}
	}
}

// isDaemon reports whether the process runs in the background: it has no terminal, and it
// leads its session or has a log file. In systemd and in most containers it leads its
// session. If a container has an init process, it doesn't.
func isDaemon(out io.Writer) bool {
	session, err := unix.Getsid(0)
	if _, file := out.(*logFile); !file && (err != nil || session != os.Getpid()) {
		return false
	}
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return true
	}
	_ = terminal.Close() // it was only opened to check that it exists
	return false
}

// shouldExit reports whether a signal ends the process. If not, it reopens the log file.
func (s *Signals) shouldExit(received os.Signal) bool {
	if received != syscall.SIGHUP || !s.daemon {
		return true
	}
	if file, ok := s.out.(*logFile); ok {
		if err := file.reopen(); err != nil {
			s.log.Error("log file not reopened", slog.Any("cause", err))
		}
	}
	return false
}

// mountedFS is implemented by *fs.Mount.
type mountedFS interface {
	Point() string
	Wait()
	Detach() error
}

// Serve waits until the store is unmounted, or unmounts it after a signal. Then it closes the
// store.
func (s *Signals) Serve(m mountedFS, closeFunc func() error) error {
	unmounted := make(chan struct{})
	go func() {
		m.Wait()
		close(unmounted)
	}()
	for {
		select {
		case <-unmounted:
			return s.closeStore(closeFunc)
		case received := <-s.received:
			if !s.shouldExit(received) {
				continue
			}
			s.log.Info("unmounting", slog.String("signal", received.String()))
			// Files that are still open return errors once the store is closed.
			err := m.Detach()
			if err != nil {
				err = fmt.Errorf("unmount %s: the process exits, but a dead mount remains: %w", m.Point(), err)
			}
			return errors.Join(err, s.closeStore(closeFunc))
		}
	}
}

// closeStore closes the store. On a slow disk that takes long. If another signal arrives
// meanwhile, closeStore logs what the process is waiting for. It ignores signals in the first
// second: a terminal may send the first one twice, to the process and to its group.
func (s *Signals) closeStore(closeFunc func() error) error {
	const grace = time.Second
	start, closed := time.Now(), make(chan error, 1)
	go func() { closed <- closeFunc() }()
	for {
		select {
		case err := <-closed:
			return err
		case received := <-s.received:
			if s.shouldExit(received) && time.Since(start) > grace {
				s.log.Warn("still writing to disk; kill -9 stops this at once, and the next mount recovers the store", slog.String("signal", received.String()))
			}
		}
	}
}

// UntilSignal returns a context that SIGINT, SIGTERM and SIGHUP end, for a service without a mount. A later signal kills the process.
func UntilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	signal.Ignore(syscall.SIGPIPE) // a service outlives the reader of its output
	if InBackground() {
		signal.Ignore(syscall.SIGHUP) // logrotate sends it, and the next message reopens the log file
	}
	ctx, stop := signal.NotifyContext(parent, endingSignals()...)
	context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, stop) }) // some programs, such as timeout, send two at once
	return ctx, stop
}

func endingSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		return []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	}
	return []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}
}
