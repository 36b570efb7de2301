package daemon

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
)

// logFile is the file of --log-file. If logrotate renames it, the next message creates a new one.
type logFile struct {
	name string
	// ended is set after a clean unmount. klogfs umount may have returned by then, and creating a
	// removed file again would make "rm -r" of its directory fail.
	ended atomic.Bool

	mu   sync.Mutex
	file *os.File
	info os.FileInfo // of file
}

// Write appends to the file.
func (l *logFile) Write(b []byte) (int, error) {
	named, err := os.Stat(l.name)
	l.mu.Lock()
	defer l.mu.Unlock()
	if (err != nil || !os.SameFile(named, l.info)) && !l.ended.Load() {
		_ = l.reopenLocked() // the message goes to the old file, and SIGHUP logs the reason
	}
	return l.file.Write(b)
}

// reopen opens the file by its name, and creates it if it is missing. If that fails, later
// messages go to the old file.
func (l *logFile) reopen() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reopenLocked()
}

func (l *logFile) reopenLocked() error {
	file, err := os.OpenFile(l.name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("open --log-file: %w", err)
	}
	info, err := file.Stat()
	if err == nil {
		err = debug.SetCrashOutput(file, debug.CrashOptions{})
	}
	if err != nil {
		_ = file.Close() // nothing was written to it
		return fmt.Errorf("open --log-file: %w", err)
	}
	old := l.file
	l.file, l.info = file, info
	if old == nil {
		return nil
	}
	return old.Close()
}

// OpenLog returns the output for a log: a file if it has a name, else syslog if that is wanted or the process is in the
// background, else stderr. A missing syslog is no reason to refuse a mount at boot.
func OpenLog(name string, wantsSyslog bool, stderr io.Writer) (io.Writer, error) {
	if name != "" {
		file := &logFile{name: name}
		return file, file.reopen()
	}
	if !wantsSyslog && !InBackground() {
		return stderr, nil
	}
	system, err := openSyslog()
	switch {
	case err == nil && wantsSyslog:
		return system, nil
	case err == nil:
		return &backgroundLog{terminal: stderr, syslog: system}, nil
	case InBackground(): // Detach tells the user
		return &backgroundLog{terminal: stderr, syslog: io.Discard}, nil
	}
	fmt.Fprintln(stderr, "klogfs: can't log to syslog: nothing listens on /dev/log")
	return stderr, nil
}

// backgroundLog is the default output of a daemon. Until Detach, the terminal gets the warnings and errors, too.
type backgroundLog struct {
	terminal, syslog io.Writer
	detached         atomic.Bool
}

// Write writes one message.
func (l *backgroundLog) Write(b []byte) (int, error) {
	if !l.detached.Load() && slices.Contains([]string{"WARN", "ERROR"}, levelOf(string(b))) {
		fmt.Fprintf(l.terminal, "%s", b)
	}
	return l.syslog.Write(b)
}

// ShowsErrors reports whether stderr gets the errors that are logged to out.
func ShowsErrors(stderr, out io.Writer) bool {
	if l, ok := out.(*backgroundLog); ok {
		return !l.detached.Load()
	}
	return out == stderr
}

// LogEnd logs how the mount ended.
func LogEnd(log *slog.Logger, out io.Writer, point string, err error) {
	if err != nil {
		log.Error("unmounted with errors", slog.String("mountPoint", point), slog.Any("cause", err))
		return
	}
	if file, ok := out.(*logFile); ok {
		file.ended.Store(true)
	}
	log.Info("unmounted", slog.String("mountPoint", point))
}
