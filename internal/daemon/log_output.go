package daemon

import (
	"fmt"
	"io"
	"log/slog"
	"log/syslog"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"klogfs/internal/base/lazy"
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

// OpenLog returns the output for a log: a file if it has a name, else syslog or stderr.
func OpenLog(name string, syslog bool, stderr io.Writer) (io.Writer, error) {
	switch {
	case name != "":
		file := &logFile{name: name}
		return file, file.reopen()
	case syslog:
		return openSyslog(stderr), nil
	}
	return stderr, nil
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

// openSyslog returns a writer to the system's log. If no such log is running, it says so and returns stderr: that is no
// reason to refuse a mount at boot.
func openSyslog(stderr io.Writer) io.Writer {
	w, err := syslog.New(syslog.LOG_DAEMON|syslog.LOG_INFO, "klogfs")
	if err != nil {
		fmt.Fprintln(stderr, "klogfs: can't log to syslog: nothing listens on /dev/log")
		return stderr
	}
	return syslogWriter{w}
}

// syslogWriter sends each line as a message, with the severity of its level.
type syslogWriter struct{ to *syslog.Writer }

// levelOfLine matches the start of a line in both formats of --log-format.
var levelOfLine = lazy.Regexp(`^(?:time=\S+ level=|{"time":"[^"]+","level":")(\w+)`)

// Write sends whole lines.
func (w syslogWriter) Write(b []byte) (int, error) {
	for line := range strings.Lines(string(b)) {
		send := w.to.Info
		switch m := levelOfLine().FindStringSubmatch(line); {
		case m == nil:
		case m[1] == "ERROR":
			send = w.to.Err
		case m[1] == "WARN":
			send = w.to.Warning
		}
		if err := send(line); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
