package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestCopyOfABroker copies raw/ of a stopped broker. The copy must have the same content as the
// broker's log directory, except preallocated space, files that are being deleted, and the lock
// file.
func TestCopyOfABroker(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "rsync")
	logs := fixture.Unpack(t, "logs")
	// Brokers have this file only if their storage was formatted with certain options.
	if err := os.WriteFile(filepath.Join(logs, "bootstrap.checkpoint"), []byte("records"), 0o600); err != nil {
		t.Fatal(err)
	}
	point, copied := mount(t, "--read-only", logs), filepath.Join(t.TempDir(), "copy")
	if out, err := exec.Command("rsync", "-a", point+"/raw/", copied).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range filesUnder(t, logs) {
		_, err := os.Stat(filepath.Join(copied, name))
		omitted := strings.HasSuffix(name, ".deleted") || name == ".lock"
		if (err == nil) == omitted {
			t.Errorf("%s: must be omitted: %t, stat of the copy: %v", name, omitted, err)
		}
		if strings.Contains(name, "index") {
			continue // the copy has no preallocated zeros
		}
		if out, err := exec.Command("cmp", filepath.Join(logs, name), filepath.Join(copied, name)).CombinedOutput(); err != nil && !omitted {
			t.Errorf("%s", out)
		}
	}
	for _, name := range filesUnder(t, copied) {
		if _, err := os.Stat(filepath.Join(logs, name)); err != nil {
			t.Error(err)
		}
	}
}

// filesUnder returns the paths of all files below a directory, relative to it.
func filesUnder(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, strings.TrimPrefix(path, dir+"/"))
		}
		return err
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("%d files in %s, %v", len(names), dir, err)
	}
	return names
}
