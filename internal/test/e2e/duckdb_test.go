package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"klogfs/internal/test/kafkatest"
)

// DuckDB in Python commits nothing. Other code of the same process commits as any worker does, even if it reads much at
// a time, or opens the file as DuckDB does.
func TestDuckDBInPython(t *testing.T) {
	require(t, "/dev/fuse", "bash", "root") // others may not see how much a read asks for
	t.Parallel()
	work := t.TempDir()
	readers := map[string]*exec.Cmd{}
	for _, reader := range []string{"duckdb", "python", "arrow"} {
		readers[reader] = kafkatest.Python(t, "testdata/duckdb/read.py", reader, filepath.Join(work, "mnt/groups", reader, "t-0/values"))
	}
	t.Cleanup(func() { detachAll(t, work) })
	mustRun(t, work, `klogfs mount --create --daemon --log-file log data mnt && mkdir mnt/t-0 && seq -f '{"id":%g}' 100 > mnt/t-0/write`)
	for reader, cmd := range readers {
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != "100\n" {
			t.Errorf("%s has read %q rows, want 100: %v", reader, out, err)
		}
	}
	if got, want := mustRun(t, work, "ls mnt/groups && klogfs umount mnt"), "arrow\npython"; got != want {
		t.Errorf("these have committed: %q, want %q", got, want)
	}
}
