package partition

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestDivergesAt checks that a follower gets to the log of its leader by asking for its newest epoch until the leader knows
// it. For each answer, DivergesAt returns the offset from which on the follower must drop its records.
func TestDivergesAt(t *testing.T) {
	s := openStore(t, t.TempDir(), options{})
	follower := s.log(t, "follower-0")
	for i, epoch := range []int32{0, 0, 2, 4, 4} {
		follower.ownEpoch = epoch
		put(t, follower, fmt.Sprint(i))
	}
	leader := []layout.Epoch{{Epoch: 0, StartOffset: 0}, {Epoch: 3, StartOffset: 2}, {Epoch: 5, StartOffset: 9}}
	const leaderEnd = 12
	var ends []int64
	for range 3 {
		end, err := follower.TruncateTo(follower.DivergesAt(endOfEpoch(leader, follower.LastEpoch(), leaderEnd)))
		if err != nil {
			t.Fatal(err)
		}
		ends = append(ends, end)
	}
	if want := []int64{3, 2, 2}; !slices.Equal(ends, want) {
		t.Errorf("truncated to %v, want %v", ends, want)
	}
	if end := follower.DivergesAt(UnknownEpochEnd); end != 2 {
		t.Errorf("a leader that knows nothing: %d", end)
	}
}

// slowDisk calls a function before a file is renamed.
type slowDisk struct {
	disk.OS
	beforeRename func(name string)
}

func (d *slowDisk) Rename(from, to string) error {
	if d.beforeRename != nil {
		d.beforeRename(to)
	}
	return d.OS.Rename(from, to)
}

// TestTruncateWhileRecordsAreDeleted truncates a log below an offset up to which records are being
// deleted. Records that are appended afterwards must still be there after a crash.
func TestTruncateWhileRecordsAreDeleted(t *testing.T) {
	t.Parallel()
	d, dir := &slowDisk{}, t.TempDir()
	s := openStore(t, dir, options{disk: d})
	p := s.log(t, "t-0")
	for _, line := range []string{"a", "b", "c", "d", "e", "f"} {
		put(t, p, line) // a batch each
	}
	began, resume := make(chan struct{}), make(chan struct{})
	var once sync.Once
	d.beforeRename = func(name string) {
		if filepath.Base(name) == layout.LogStartFile {
			once.Do(func() {
				close(began)
				<-resume
			})
		}
	}
	deleted, truncated := make(chan error, 1), make(chan error, 1)
	go func() {
		_, err := p.DeleteRecords(5)
		deleted <- err
	}()
	<-began
	go func() {
		_, err := p.TruncateTo(2)
		truncated <- err
	}()
	for range 100 { // until the truncation waits for a lock
		if !p.mu.TryLock() {
			break
		}
		p.mu.Unlock()
		time.Sleep(time.Millisecond)
	}
	close(resume)
	if err := errors.Join(<-deleted, <-truncated); err != nil {
		t.Fatal(err)
	}
	put(t, p, "new", "newer")
	if err := p.Sync(); err != nil {
		t.Fatal(err)
	}
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	crashed := openStore(t, copied, options{}).log(t, "t-0")
	if got := text(t, crashed); got != "new\nnewer\n" || crashed.LogStartOffset() != p.LogStartOffset() {
		t.Errorf("after a crash %q from offset %d, want what was appended from offset %d", got, crashed.LogStartOffset(), p.LogStartOffset())
	}
}

// TestResumeAtIndexEntry checks that a start or a truncation, which reads a segment from an index
// entry on, doesn't take the first offset that it finds for a gap.
func TestResumeAtIndexEntry(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, options{topic: map[string]string{"index.interval.bytes": "100"}})
	p := s.log(t, "t-0")
	for i := range 20 {
		put(t, p, fmt.Sprint("line ", i))
	}
	closeStore(t, s)
	p = openStore(t, dir, options{}).log(t, "t-0")
	if st := p.Status(); st.CorruptBatches != 0 || st.LogEndOffset != 20 || value(t, p, 19) != "line 19" {
		t.Errorf("after a clean shutdown: %+v", st)
	}
	if end, err := p.TruncateTo(13); end != 13 || err != nil {
		t.Errorf("truncated to %d, %v", end, err)
	}
	if st := p.Status(); st.CorruptBatches != 0 || value(t, p, 12) != "line 12" {
		t.Errorf("after a truncation: %+v", st)
	}
}

// TestTruncateIntoABatch truncates a log in the middle of a batch, which removes the whole batch.
// The recovery point on disk must not be beyond the new end.
func TestTruncateIntoABatch(t *testing.T) {
	for round := range 20 {
		d := memdisk.New()
		s := openStore(t, "/log", options{disk: d})
		p := s.log(t, "t-0")
		if err := errors.Join(d.SyncDir("/"), d.SyncDir("/log")); err != nil {
			t.Fatal(err)
		}
		put(t, p, "a", "b", "c", "d")
		if err := errors.Join(p.Sync(), s.writeCheckpoints(p.Dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := p.TruncateTo(3); err != nil {
			t.Fatal(err)
		}
		put(t, p, strings.Repeat("x", 5000))
		d = d.Crash(rand.New(rand.NewPCG(uint64(round), 1)))
		if st := openStore(t, "/log", options{disk: d}).log(t, "t-0").Status(); st.Offline != "" || st.Lost != nil {
			t.Fatalf("round %d: offline %q, lost %v", round, st.Offline, st.Lost)
		}
	}
}
