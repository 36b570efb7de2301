package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"log/syslog"
	"net"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// A syslog daemon that stops reading holds up no caller, and is told later how much it has missed.
func TestStalledSyslog(t *testing.T) {
	t.Chdir(t.TempDir()) // the name of a socket must be short
	server, err := net.ListenPacket("unixgram", "log")
	if err != nil {
		t.Fatal(err)
	}
	to, err := syslog.Dial("unixgram", "log", syslog.LOG_DAEMON, "klogfs")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(server.Close(), to.Close()); err != nil {
			t.Error(err)
		}
	})
	w := &syslogWriter{to: to}
	for err == nil {
		_, err = fmt.Fprintln(w, "unread")
	}
	if !errors.Is(err, errSyslogStalled) {
		t.Fatal(err)
	}

	var received fixture.Buffer
	go func() {
		message := make([]byte, 1024)
		for {
			n, _, err := server.ReadFrom(message)
			if err != nil {
				return // the test has ended
			}
			fmt.Fprintf(&received, "%s", message[:n])
		}
	}()
	fixture.Eventually(t, func() bool {
		fmt.Fprintln(w, "again")
		return received.Count("again") > 0
	})
	if received.Count("messages dropped") == 0 {
		t.Errorf("syslog has got only:\n%s", &received)
	}
}

// The terminal shows the warnings of a daemon's start, and syslog gets all messages.
func TestBackgroundLog(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var terminal, system bytes.Buffer
		out := &backgroundLog{terminal: &terminal, syslog: &system}
		log, err := NewLogger(out, "info", format)
		if err != nil {
			t.Fatal(err)
		}
		log.Info("opened")
		log.Warn("cut off")
		out.detached.Store(true)
		log.Error("later")
		FlushLog(log)
		if got := terminal.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "cut off") {
			t.Errorf("the terminal has got:\n%s", got)
		}
		if got := system.String(); strings.Count(got, "\n") != 3 {
			t.Errorf("syslog has got:\n%s", got)
		}
	}
}
