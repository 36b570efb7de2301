package fs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

func TestDeprecatedCheckOptions(t *testing.T) {
	if err := CheckOptions([]string{"ro", "rw", "allow_other", "nosuid"}); err != nil {
		t.Error(err)
	}
	if err := CheckOptions([]string{"ro", "bogus"}); !errors.Is(err, ErrMountOption) || !strings.Contains(err.Error(), "bogus") {
		t.Errorf("an unknown option: %v", err)
	}
}

func TestDeprecatedErrMountOption(t *testing.T) {
	for option, want := range map[string]bool{"bogus": true, "nosuid": false} {
		err := markUnknownOption(syscall.EINVAL, []string{option})
		if errors.Is(err, ErrMountOption) != want || !errors.Is(err, syscall.EINVAL) {
			t.Errorf("a failed mount with %s: %v; want ErrMountOption: %t", option, err, want)
		}
	}
}

func TestDeprecatedErrMountPoint(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	file, logs := filepath.Join(dir, "file"), filepath.Join(dir, "logs")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	teststore.Open(t, other, logstore.Options{})
	if err := Unmount(dir, false); !errors.Is(err, ErrMountPoint) {
		t.Errorf("unmount a plain directory: %v", err)
	}
	for name, point := range map[string]string{
		"a file": file, "the log directory": logs, "inside it": filepath.Join(logs, "m"), "around it": dir, "another log directory": other,
	} {
		_, err := CheckMountPoint(point, []string{logs})
		if errors.Is(err, ErrNoFUSE) {
			t.Skip(err)
		}
		if !errors.Is(err, ErrMountPoint) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
