package e2e

import (
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/everyday"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
)

// TestEverydayPrograms runs programs that compute with the size of a file on views that aren't measured yet.
func TestEverydayPrograms(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	logs := largeBroker(t)
	views := []everyday.View{viewOfDisk(t, logs, "values")}
	for _, name := range []string{"records.jsonl", "offset/1000..749000", "decoded.jsonl", "time/2020-01-01...tsv"} {
		views = append(views, viewOfDisk(t, logs, name))
	}
	views = append(views, viewsOfStore(t, logs, "p-0/records.tsv", "groups/g/p-0/unread")...)
	everyday.Compare(t, views, 7) // the test with a broker runs more commands, on smaller views
}

// largeBroker returns the log directory of a broker whose partition p-0 is too long to be measured at once.
func largeBroker(t *testing.T) string {
	t.Helper()
	logs := testbatch.Broker(t, nil)
	if err := writeLog(filepath.Join(logs, "p-0"), io.Discard, jsonLines(batch.CodecNone, plainRecords, 30, 0)); err != nil {
		t.Fatal(err)
	}
	return logs
}

func viewOfDisk(t *testing.T, logs, name string) everyday.View {
	return newView(t, "p-0/"+name+" of a disk", func(t *testing.T, use func(string)) {
		withMount(t, logs, func(_ *exec.Cmd, point string) { use(filepath.Join(point, "p-0", name)) })
	})
}

// viewsOfStore returns views of a klogfs store that has forgotten what it has measured. The group g begins at offset 5.
func viewsOfStore(t *testing.T, logs string, paths ...string) (views []everyday.View) {
	store := fixture.Copy(t, logs)
	first := filepath.Join(t.TempDir(), "mnt")
	unmount(t, startCommand(t, exec.Command("klogfs", "mount", "--adopt", store, first), first), first)
	var locked sync.Mutex
	for _, path := range paths {
		views = append(views, newView(t, path+" of a store", func(t *testing.T, use func(string)) {
			locked.Lock()
			defer locked.Unlock()
			mustRun(t, store, "rm -f p-0/*text")
			point := filepath.Join(t.TempDir(), "mnt")
			daemon := startCommand(t, exec.Command("klogfs", "mount", "-c", "log.retention.ms=-1", store, point), point)
			mustRun(t, point, "echo 5 > groups/g/p-0/offset")
			use(filepath.Join(point, path))
			unmount(t, daemon, point)
		}))
	}
	return views
}

// newView makes the plain copy of a view with cat, which other tests check.
func newView(t *testing.T, name string, mount func(*testing.T, func(string))) everyday.View {
	v := everyday.View{Name: name, Mount: mount}
	mount(t, func(path string) {
		v.Plain = filepath.Join(t.TempDir(), filepath.Base(path))
		mustRun(t, filepath.Dir(path), fmt.Sprintf("cat '%s' > '%s'", filepath.Base(path), v.Plain))
	})
	return v
}
