package daemon

import (
	"fmt"
	"io"
	"log/syslog"
	"regexp"
	"strings"
)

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
var levelOfLine = regexp.MustCompile(`^(?:time=\S+ level=|{"time":"[^"]+","level":")(\w+)`)

// Write sends whole lines.
func (w syslogWriter) Write(b []byte) (int, error) {
	for line := range strings.Lines(string(b)) {
		send := w.to.Info
		switch m := levelOfLine.FindStringSubmatch(line); {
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
