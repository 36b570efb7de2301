package daemon

import (
	"errors"
	"fmt"
	"log/syslog"
	"strings"
	"sync"
	"time"

	"klogfs/internal/base/lazy"
)

// syslogWait is how long a message waits for a syslog daemon that doesn't read. That daemon may itself wait for the mount.
const syslogWait = time.Second

var errSyslogStalled = errors.New("syslog takes no messages")

// syslogWriter sends each line as a message, with the severity of its level.
type syslogWriter struct {
	to *syslog.Writer

	mu sync.Mutex
	// late gets the result of a message that syslog hasn't taken in time. Until then, later messages are only counted.
	late    chan error
	dropped int
}

func openSyslog() (*syslogWriter, error) {
	to, err := syslog.New(syslog.LOG_DAEMON|syslog.LOG_INFO, "klogfs")
	if err != nil {
		return nil, err
	}
	return &syslogWriter{to: to}, nil
}

// Write sends whole lines.
func (w *syslogWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.late != nil && len(w.late) == 0 {
		w.dropped++
		return 0, errSyslogStalled
	}
	text := string(b)
	if w.dropped > 0 {
		text = fmt.Sprintf("messages dropped while syslog didn't read: %d\n%s", w.dropped, text)
	}
	w.late = nil
	w.dropped = 0
	sent := make(chan error, 1)
	go func() { sent <- w.send(text) }()
	select {
	case err := <-sent:
		return len(b), err
	case <-time.After(syslogWait):
		w.late = sent
		return len(b), nil
	}
}

func (w *syslogWriter) send(text string) error {
	for line := range strings.Lines(text) {
		send := w.to.Info
		switch levelOf(line) {
		case "ERROR":
			send = w.to.Err
		case "WARN":
			send = w.to.Warning
		}
		if err := send(line); err != nil {
			return err
		}
	}
	return nil
}

// levelOfLine matches the start of a line in both formats of --log-format.
var levelOfLine = lazy.Regexp(`^(?:time=\S+ level=|{"time":"[^"]+","level":")(\w+)`)

// levelOf returns the level of a line of the log, or "".
func levelOf(line string) string {
	if m := levelOfLine().FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}
