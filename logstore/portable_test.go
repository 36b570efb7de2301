//go:build !linux || portable

package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/base/system"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/logdir"
)

// TestPortableRefusals checks that only Linux writes a lasting store, and that a refusal leaves no trace.
func TestPortableRefusals(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	broker := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	_, created := logstore.Open([]string{missing}, logstore.Options{})
	_, adopted := logstore.Open([]string{broker}, logstore.Options{Adopt: true})
	_, mirrored := logstore.OpenMirror(missing, logstore.MirrorOptions{ClusterID: "c"})
	for i, err := range []error{created, adopted, mirrored} {
		if !errors.Is(err, system.ErrNeedsLinux) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	for _, path := range []string{missing, filepath.Join(broker, logdir.LockFile)} {
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s was created: %v", path, err)
		}
	}
	teststore.Partition(t, teststore.Open(t, broker, logstore.Options{}), "p-0")
	teststore.NewTopic(t, teststore.Open(t, "/data", logstore.Options{Disk: memdisk.New()}), "t", nil)
}
