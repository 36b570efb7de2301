package restore_test

import (
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestBookmark restores a mirror that has been killed. Only its bookmark knows the open transactions without reading.
func TestBookmark(t *testing.T) {
	s := &source{t: t, dir: t.TempDir()}
	m, err := logstore.OpenMirror(s.dir, logstore.MirrorOptions{ClusterID: "c"})
	s.must(err)
	defer m.Close()
	asMirror(t, s.dir, "")
	logs, err := m.AddTopic("a", layout.NewUUID(), 1, nil)
	s.must(err)
	fetch := func(batches ...[]byte) {
		var f partition.Fetched
		s.must(f.Parse(slices.Concat(batches...)))
		s.must(logs[0].AppendFetched(&f))
		s.must(m.Sync())
	}
	check := func(bookmarked int64, want string) {
		t.Helper()
		if _, offset, err := logs[0].ReadBookmark(); offset != bookmarked {
			t.Errorf("the bookmark is at %d, %v, want %d", offset, err, bookmarked)
		}
		if got := values(t, run(t, fixture.Copy(t, s.dir), restore.Options{AcceptLoss: true}).open(), "a-0"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	blank := strings.Repeat(" ", 2<<20)
	fetch(testbatch.Txn(t, 0, 7, 1), testbatch.Marker(t, 1, 7, batch.ControlAbort), testbatch.Txn(t, 2, 8, 1), testbatch.Values(t, 3, 1000, "x"+blank))
	check(4, "x")
	fetch(testbatch.Marker(t, 4, 8, batch.ControlCommit), testbatch.Txn(t, 5, 9, 1), testbatch.Values(t, 6, 1000, "y"))
	check(4, "v2 x y")

	// After a truncation, it is for another history.
	_, err = logs[0].TruncateTo(2)
	s.must(err)
	fetch(testbatch.Txn(t, 2, 9, 1), testbatch.Values(t, 3, 1000, "z"))
	check(0, "z")
}
