package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
)

// TestMeasuringSparesPageCache checks that a broker's log that wasn't in the page cache isn't there after it was measured.
func TestMeasuringSparesPageCache(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	t.Setenv("TMPDIR", "/var/tmp") // /tmp is often in memory
	logs := largeBroker(t)
	resident := func(evict bool) (cached, all int64) {
		names, _ := filepath.Glob(filepath.Join(logs, "p-0", "*.log")) // the pattern is valid
		for _, name := range names {
			f, err := disk.OS{}.Open(name)
			if err == nil && evict {
				if err = f.Sync(); err == nil {
					err = unix.Fadvise(f.Fd(), 0, 0, unix.FADV_DONTNEED)
				}
			}
			info, statErr := os.Stat(name)
			if err != nil || statErr != nil {
				t.Fatal(err, statErr)
			}
			n, err := disk.Resident(f, 0, info.Size())
			if closeErr := f.Close(); err != nil || closeErr != nil {
				t.Fatal(err, closeErr)
			}
			cached, all = cached+n, all+info.Size()
		}
		return cached, all
	}
	if cached, _ := resident(true); cached > 0 {
		fixture.Missing(t, "disk", "/var/tmp is in memory")
	}
	withMount(t, logs, func(_ *exec.Cmd, point string) { mustRun(t, point, "wc -c < p-0/values") })
	// The samples for the estimate stay, with what the kernel has read ahead of them.
	cached, all := resident(false)
	t.Logf("%d of %d bytes are cached", cached, all)
	if cached > all*3/4 {
		t.Error("that is too much")
	}
}
