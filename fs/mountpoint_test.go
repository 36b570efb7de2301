package fs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// TestCheckPlace checks that files and the mount points of other file systems are refused. A
// missing path must be accepted if its parent exists, and must not be created.
func TestCheckPlace(t *testing.T) {
	dir := t.TempDir()
	file, missing := filepath.Join(dir, "file"), filepath.Join(dir, "a")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{"/", "/proc", "/sys", "/dev", file} {
		if err := checkPlace(place, place); err == nil || !strings.Contains(err.Error(), place) {
			t.Errorf("%s: %v", place, err)
		}
	}
	if err := checkWritable("b", filepath.Join(missing, "b")); err == nil || !strings.Contains(err.Error(), missing+" does not exist") {
		t.Error(err)
	}
	for _, place := range []string{dir, missing} {
		if err := errors.Join(checkPlace(place, place), checkWritable(place, place)); err != nil {
			t.Errorf("%s: %v", place, err)
		}
	}
	if _, err := os.Stat(missing); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the missing directory was created: %v", err)
	}
}

// TestMountPointAtLogDir checks that a mount can't hide a log directory, or a part of one.
func TestMountPointAtLogDir(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	dir, other := t.TempDir(), t.TempDir()
	logs := filepath.Join(dir, "logs")
	teststore.Open(t, other, logstore.Options{})
	for point, want := range map[string]string{
		logs:                     "is the log directory itself",
		filepath.Join(logs, "m"): "is inside the log directory",
		dir:                      "logs is inside",
		other:                    "is a log directory",
	} {
		_, err := CheckMountPoint(point, []string{logs})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", point, err, want)
		}
	}
}

// TestCanonical checks that klogfs follows a mount point that is a symbolic link, even if its target is missing.
func TestCanonical(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for link, target := range map[string]string{"relative": "relative2", "relative2": "../" + filepath.Base(dir) + "/real", "absolute": dir + "/real", "loop": "loop"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	for _, target := range []string{"missing", "existing"} {
		for path, want := range map[string]string{"real": "real", "relative": "real", "absolute": "real", "real/x": "real/x", "./x/../relative": "real"} {
			if got, err := canonical(path); got != filepath.Join(dir, want) || err != nil {
				t.Errorf("%s, with a target that is %s: %s, %v", path, target, got, err)
			}
		}
		if err := os.MkdirAll("real", 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := canonical("relative/x"); got != filepath.Join(dir, "real", "x") || err != nil {
		t.Errorf("below a link: %s, %v", got, err)
	}
	if got, err := canonical("loop"); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("loop: %s, %v", got, err)
	}
}

func TestCheckNesting(t *testing.T) {
	for _, test := range []struct {
		point, logDir string
		refused       bool
	}{
		{"/a/mnt", "/a/logs", false},
		{"/a/logs-mnt", "/a/logs", false},
		{"/a/logs", "/a/logs", true},
		{"/a/logs/mnt", "/a/logs", true},
		{"/a", "/a/logs", true},
		{"/", "/a/logs", true},
	} {
		if err := checkNesting(test.point, []string{"/b", test.logDir}); (err != nil) != test.refused {
			t.Errorf("%s on %s: %v", test.logDir, test.point, err)
		}
	}
}
