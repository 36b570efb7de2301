package fs

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/source/activity"
	"klogfs/internal/source/local"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// catSample returns a command that reads the sample of a store. In place of taking it, the store calls f.
func catSample(t *testing.T, log *fixture.Buffer, f func()) *exec.Cmd {
	t.Helper()
	fixture.Require(t, "/dev/fuse", "cat")
	store := local.New(teststore.Open(t, t.TempDir(), logstore.Options{}))
	store.Logs = func(context.Context, *activity.Sample) time.Time {
		f()
		return time.Now()
	}
	m, err := New(store, filepath.Join(t.TempDir(), "mnt"), Options{Log: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.Detach()
		m.Wait()
	})
	cmd := exec.Command("cat", filepath.Join(m.Point(), tree.SampleFile))
	cmd.Env = []string{"LC_ALL=C"}
	return cmd
}

func TestReaderOfStuckReportCanExit(t *testing.T) {
	stuck, back := make(chan struct{}), make(chan struct{})
	defer close(back)
	cmd := catSample(t, new(fixture.Buffer), func() {
		close(stuck)
		<-back
	})
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	<-stuck
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	fixture.Eventually(t, func() bool { return len(ended) > 0 })
}

func TestPanicInReport(t *testing.T) {
	var log fixture.Buffer
	out, _ := catSample(t, &log, func() { panic("bug") }).CombinedOutput()
	if !strings.Contains(string(out), "Input/output error") || log.Count("bug in klogfs") != 1 {
		t.Errorf("cat printed %q, and the log has:\n%s", out, log.String())
	}
}
