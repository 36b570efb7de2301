package daemon

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestSignalInSlowStop sends more signals while the store is being closed. The process logs
// what it is waiting for, and closes the store.
func TestSignalInSlowStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log, err := NewLogger(&out, "info", "text")
		if err != nil {
			t.Fatal(err)
		}
		defer FlushLog(log)
		s := &Signals{received: make(chan os.Signal, 1), log: log, out: &out}
		slow := errors.New("a slow disk")
		go func() {
			s.received <- syscall.SIGTERM // immediately, like a signal that is sent twice
			time.Sleep(10 * time.Second)
			if out.Len() > 0 {
				t.Errorf("logged too early: %s", out.String())
			}
			s.received <- syscall.SIGTERM
		}()
		err = s.closeStore(func() error {
			time.Sleep(time.Minute)
			return slow
		})
		if !errors.Is(err, slow) || strings.Count(out.String(), "still writing to disk") != 1 {
			t.Errorf("%v, log: %s", err, out.String())
		}
	})
}

// stuckMount can't be unmounted.
type stuckMount struct{ cause error }

func (m stuckMount) Point() string { return "/mnt/log" }
func (m stuckMount) Wait()         { select {} }
func (m stuckMount) Detach() error { return m.cause }

// TestUnmountFails checks that the store is closed even if unmounting fails, and that the error names the dead mount. So
// klogfs ends even if fusermount3 is not installed.
func TestUnmountFails(t *testing.T) {
	s := &Signals{received: make(chan os.Signal, 1), log: slog.New(slog.DiscardHandler)}
	s.received <- syscall.SIGTERM
	closed, cause := false, errors.New("no fusermount3")
	err := s.Serve(stuckMount{cause}, func() error {
		closed = true
		return nil
	})
	if !closed || !errors.Is(err, cause) || !strings.Contains(err.Error(), "unmount /mnt/log: ") {
		t.Errorf("closed: %v, %v", closed, err)
	}
}
