package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// crashes returns the number of crashes that a test simulates: few, a quarter of them in make test, and many in
// make soak. KLOGFS_CRASHES sets another number.
func crashes(t *testing.T, few, many int) int {
	t.Helper()
	if text := os.Getenv("KLOGFS_CRASHES"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("KLOGFS_CRASHES: %v", err)
		}
		return n
	}
	if fixture.Soaking() {
		return many
	}
	return fixture.Size(few/4, few)
}

// clock returns a function that returns a larger number each time.
func clock() func() int64 {
	var now atomic.Int64
	return func() int64 { return now.Add(1) }
}

// workMountArgs returns the arguments of a mount that often creates, cleans and deletes segments.
func workMountArgs(store, point string) []string {
	return []string{
		"mount", "--create", "--allow-delete", "-c", "num.partitions=2", "-c", "offsets.topic.num.partitions=1", "-c", "log.segment.bytes=30000",
		"-c", "log.segment.delete.delay.ms=20", "-c", "log.cleaner.backoff.ms=100", "-c", "log.cleaner.min.cleanable.ratio=0.1", store, point,
	}
}

func mountForWork(t testing.TB, store, point string, flags ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("klogfs", append(workMountArgs(store, point), flags...)...)
	t.Cleanup(func() { // if the test failed before it ended the process
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return startCommand(t, cmd, point)
}

// verify compares a mount with the model after a crash at a moment. It returns the content of the
// mount.
func (m *model) verify(t *testing.T, point string, moment int64) *foundStore {
	t.Helper()
	found, err := readMount(point)
	if err != nil {
		t.Error(err)
		return nil
	}
	if problems := m.check(found, moment); len(problems) > 0 {
		t.Errorf("%d problems:\n%s", len(problems), strings.Join(problems[:min(len(problems), 10)], "\n"))
	}
	return found
}

// saveCopy keeps a copy of a file or directory until make clean, and returns its path. It can't be in $TMPDIR, which is removed
// after each run.
func saveCopy(t *testing.T, name string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "klogfs-test", "failed")
	fixture.MkdirAll(t, dir)
	kept := filepath.Join(dir, fmt.Sprintf("%s-%d", t.Name(), time.Now().Unix()))
	if out, err := exec.Command("cp", "-RL", "--sparse=always", name, kept).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return kept
}
