package backup_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/backup"
	"klogfs/internal/backup/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// hiddenLocks is the disk of a user who may not read lock files.
type hiddenLocks struct{ disk.OS }

func (hiddenLocks) Locked(string) (bool, error) { return false, fs.ErrPermission }

func checkInUse(t *testing.T, m backup.Medium, dir, what string, want bool) {
	t.Helper()
	if got := m.InUse([]string{dir}); got != want {
		t.Errorf("%s: in use is %t, want %t", what, got, want)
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

	checkInUse(t, backup.Medium{}, mirror.Dir(), "a mirror that is starting", true)
	checkInUse(t, backup.Medium{}, early, "its early deletions", true)
	checkInUse(t, backup.Medium{}, deleted, "its deleted topic", false)

	writeStatus(t, mirror.Dir(), status.Summary{Running: true})
	must(t, mirror.Close())
	checkInUse(t, backup.Medium{}, mirror.Dir(), "a mirror that was killed", false)
	checkInUse(t, backup.Medium{}, early, "its early deletions", false)
}

// TestInUseWithUnreadableLock: only the status of a mirror can show that nobody writes.
func TestInUseWithUnreadableLock(t *testing.T) {
	m := backup.Medium{FS: hiddenLocks{}}
	mirror := openMirror(t).Dir()
	checkInUse(t, m, mirror, "a mirror without a status", true)
	writeStatus(t, mirror, status.Summary{Running: true})
	checkInUse(t, m, mirror, "a running mirror", true)
	writeStatus(t, mirror, status.Summary{})
	checkInUse(t, m, mirror, "a stopped mirror", false)

	dir := filepath.Join(t.TempDir(), "store")
	store, err := logstore.Open([]string{dir}, logstore.Options{ByHand: true})
	must(t, err)
	must(t, store.Close())
	must(t, os.Rename(filepath.Join(mirror, layout.MirrorStatusFile), filepath.Join(dir, layout.MirrorStatusFile)))
	checkInUse(t, m, dir, "a store that was a mirror", true)
}
