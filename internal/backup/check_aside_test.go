package backup_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
)

func TestExpiryIsNoDamage(t *testing.T) {
	t.Parallel()
	mirror := openMirror(t)
	deleted := openMirror(t)
	must(t, deleted.Close())
	fixture.WriteFile(t, filepath.Join(deleted.Dir(), layout.LogStartFile), []byte("damaged"))
	expect := func(what string, left time.Duration, want bool) {
		t.Helper()
		damaged := false
		opts := check.Options{Found: func(f check.Finding) { damaged = damaged || f.Damage }}
		e := aside.Entry{Dir: deleted.Dir(), Reason: aside.DeletedTopic, Until: time.Now().Add(left)}
		_, err := backup.Medium{}.CheckSetAside(t.Context(), mirror.Dir(), e, opts)
		if err != nil || damaged != want {
			t.Errorf("%s: got damage %t and %v, want %t", what, damaged, err, want)
		}
	}
	expect("before it expires", time.Hour, true)
	expect("while the mirror deletes it", -time.Hour, false)
	must(t, mirror.Close())
	expect("in a stopped mirror", -time.Hour, true)
	must(t, os.RemoveAll(deleted.Dir()))
	expect("after it was moved away", time.Hour, false)
}
