package logstore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// TestDeletedFilesAreClosed checks that a store that nobody uses doesn't keep the disk space of files that a broker
// has deleted.
//
// It closes such a file at the next look at its partition, or within 30 seconds, or within log.retention.check.interval.ms if
// that is shorter. The file stays open while a program has it open in raw/ or segments/, or has one of its large records
// open.
func TestDeletedFilesAreClosed(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"retention":         os.Remove,
		"compaction":        func(path string) error { return os.Rename(path+".cleaned", path) },
		"deleted partition": func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
	} {
		t.Run(name, func(t *testing.T) {
			b := teststore.NewBroker(t, testbatch.Log(t, 0, 5, "a"))
			b.Write(5, testbatch.Log(t, 5, 10, "a"))
			fixture.WriteFile(t, b.Path(0)+".cleaned", testbatch.Log(t, 3, 5, "a"))
			b.Values(teststore.Open(t, b.Dir, logstore.Options{Config: config.Server{config.RetentionCheck: "10"}}))
			if open := openFilesIn(t, b.Dir); !strings.Contains(open, filepath.Base(b.Path(0))) {
				t.Fatalf("the first segment is not among the open files:\n%s", open)
			}
			if err := change(b.Path(0)); err != nil {
				t.Fatal(err)
			}
			fixture.Until(t, func() error {
				if open := openFilesIn(t, b.Dir); strings.Contains(open, "(deleted)") {
					return fmt.Errorf("these files are open:\n%s", open)
				}
				return nil
			})
		})
	}
}

// TestDeletionIsNoticed checks that a store that nobody uses forgets a deleted partition of which no file is open. A
// new partition with the same name might get the same inode number, and be taken for it.
func TestDeletionIsNoticed(t *testing.T) {
	dir := testbatch.Broker(t, nil)
	fixture.MkdirAll(t, filepath.Join(dir, "q-0"))
	s := teststore.Open(t, dir, logstore.Options{Config: config.Server{config.RetentionCheck: "10"}})
	p := teststore.Partition(t, s, "q-0")
	if err := os.Remove(filepath.Join(dir, "q-0")); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, p.Deleted)
}

// openFilesIn returns a line for each file below a directory that this process has open.
func openFilesIn(t *testing.T, dir string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}
	links, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
	var open strings.Builder
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil && strings.HasPrefix(path, dir) { // else it was just closed
			fmt.Fprintln(&open, path)
		}
	}
	return open.String()
}
