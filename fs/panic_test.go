package fs

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
)

// panickingLog panics at the message of a refused rmdir, to simulate a bug in a request. It
// counts the panics that are logged.
type panickingLog struct {
	slog.Handler
	logged atomic.Int32
}

func (*panickingLog) Enabled(context.Context, slog.Level) bool { return true }

func (h *panickingLog) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "removal refused") {
		panic("a bug")
	}
	if strings.Contains(r.Message, "bug in klogfs") {
		h.logged.Add(1)
	}
	return nil
}

// TestFaultFailsOneRequest checks that a panic in a request fails only that request. The request returns EIO, klogfs logs an
// error with the stack, and the mount continues.
func TestFaultFailsOneRequest(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	dir := t.TempDir()
	store, err := logstore.Open([]string{filepath.Join(dir, "store")}, logstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	log := &panickingLog{}
	m, err := New(local.New(store), filepath.Join(dir, "mnt"), Options{Log: slog.New(log)})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Wait()
	defer m.Detach()
	part := filepath.Join(m.Point(), "t-0")
	if err := os.Mkdir(part, 0o755); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if err := os.Remove(part); !errors.Is(err, syscall.EIO) {
			t.Errorf("rmdir returned %v", err)
		}
	}
	// Another process must read and write. Go would poll the files, and this process would
	// wait for itself.
	out, err := exec.Command("sh", "-c", `echo on > "$0/write" && cat "$0/values"`, part).CombinedOutput()
	if string(out) != "on\n" || err != nil {
		t.Errorf("output is %q, %v", out, err)
	}
	if n := log.logged.Load(); n != 3 {
		t.Errorf("%d panics were logged, want 3", n)
	}
}
