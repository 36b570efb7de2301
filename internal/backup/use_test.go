package backup_test

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"klogfs/internal/backup"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// hiddenLocks is the disk of a user who may not read lock files.
type hiddenLocks struct{ disk.OS }

func (hiddenLocks) Locked(string) (bool, error) { return false, fs.ErrPermission }

func checkInUse(t *testing.T, dir, what string, want bool) {
	t.Helper()
	if got, doubt := (backup.Medium{}).InUse([]string{dir}); got != want || doubt != nil {
		t.Errorf("%s: in use is %t, %v, want %t", what, got, doubt, want)
	}
}

// TestInUse: the lock decides. A mirror also writes to the records that it has set aside, but not to a deleted topic.
func TestInUse(t *testing.T) {
	mirror := openMirror(t)
	early := filepath.Join(mirror.Dir(), "a-0.20261231T120000Z-stray")
	deleted := filepath.Join(mirror.Dir(), "b-0.20261231T120000Z-stray")
	fixture.MkdirAll(t, early)
	fixture.MkdirAll(t, deleted)
	fixture.WriteFile(t, filepath.Join(early, layout.DeletedRecordsFile), nil)
	writeStatus(t, mirror.Dir(), status.Summary{})

	checkInUse(t, mirror.Dir(), "a mirror that is starting", true)
	checkInUse(t, early, "its early deletions", true)
	checkInUse(t, deleted, "its deleted topic", false)

	writeStatus(t, mirror.Dir(), status.Summary{Running: true})
	must(t, mirror.Close())
	checkInUse(t, mirror.Dir(), "a mirror that was killed", false)
	checkInUse(t, early, "its early deletions", false)
}

// TestInUseWithUnreadableLock: a status can't show that nobody writes, because a mirror that starts still has its last one.
func TestInUseWithUnreadableLock(t *testing.T) {
	mirror := openMirror(t).Dir()
	writeStatus(t, mirror, status.Summary{})
	if inUse, doubt := (backup.Medium{FS: hiddenLocks{}}).InUse([]string{mirror}); !inUse || !errors.Is(doubt, fs.ErrPermission) {
		t.Errorf("got %t, %v", inUse, doubt)
	}
}
