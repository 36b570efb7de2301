package storetest

import (
	"errors"
	"fmt"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
)

// TestCommitsAfterCrash: if a log loses records that a group has read, the committed offset is
// reset to the end of the log. Otherwise, the group would skip the next records.
func TestCommitsAfterCrash(t *testing.T) {
	t.Parallel()
	cut := 0
	for seed := range uint64(20) {
		d := memdisk.New()
		if err := errors.Join(d.Mkdir("/logs"), d.SyncDir("/")); err != nil {
			t.Fatal(err)
		}
		s := openOn(t, d)
		p := teststore.NewTopic(t, s, "a", nil)
		teststore.Produce(t, p, "0", "1")
		if err := p.Sync(); err != nil {
			t.Fatal(err)
		}
		teststore.Produce(t, p, "2", "3")
		teststore.Commit(t, s, "g", "a-0", 4)
		teststore.Commit(t, s, "h", "a-0", 1)
		for _, group := range []string{"g", "h"} {
			if err := s.SyncOffsets(group); err != nil {
				t.Fatal(err)
			}
		}
		d = d.Crash(fixture.Rand(seed))
		s = openOn(t, d)
		end := teststore.Partition(t, s, "a-0").EndOffset()
		if end < 4 {
			cut++
		}
		want := fmt.Sprintf("g a-0 %d, h a-0 1", end)
		if got := teststore.Committed(t, s); got != want {
			t.Errorf("seed %d: after a crash %s, want %s", seed, got, want)
		}

		// The log grows past the old commit, so the next start can't tell that it is wrong.
		p = teststore.Partition(t, s, "a-0")
		teststore.Produce(t, p, "x", "y", "z")
		if err := p.Sync(); err != nil {
			t.Fatal(err)
		}
		s = openOn(t, d.Crash(fixture.Rand(seed)))
		if got := teststore.Committed(t, s); got != want {
			t.Errorf("seed %d: after a second crash %s, want %s", seed, got, want)
		}
		teststore.Close(t, s)
	}
	if cut == 0 {
		t.Error("no crash truncated the log")
	}
}

func openOn(t *testing.T, d *memdisk.Disk) *logstore.Store {
	t.Helper()
	s := mustOpen(t, "/logs", logstore.Options{Disk: d, Config: teststore.FewOffsets})
	return s
}
