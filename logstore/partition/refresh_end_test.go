package partition

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// listingDisk calls a function before it lists a partition.
type listingDisk struct {
	disk.OS
	before func()
}

func (d *listingDisk) List(name string) ([]disk.Info, error) {
	if d.before != nil && strings.HasSuffix(name, "-0") {
		d.before()
	}
	return d.OS.List(name)
}

// TestDropWhileRefreshing deletes a partition while another goroutine finds new segments. No file may
// stay open, because a deleted file that is open still needs room on the disk.
func TestDropWhileRefreshing(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "a")})
	d := &listingDisk{}
	p := openStore(t, dir, options{disk: d}).log(t, "p-0")
	dropped := make(chan error, 1)
	d.before = func() {
		d.before = nil
		go func() { dropped <- p.Drop() }()
		fixture.Eventually(t, p.Deleted)
		time.Sleep(10 * time.Millisecond) // Drop must wait for the refresh, which can't be seen from here
	}
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(3, layout.SuffixLog)), testbatch.Log(t, 3, 5, "a"))
	if err := errors.Join(p.relist(), <-dropped); err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Segments() {
		if _, err := s.File.Acquire(); !errors.Is(err, layout.ErrDeleted) {
			t.Errorf("segment %d can be opened: %v", s.Base, err)
		}
	}
}

// TestCloseWhileRefreshing checks that a log that was being read when the store was closed isn't
// reported as unreadable.
func TestCloseWhileRefreshing(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "a")})
	d := &listingDisk{}
	s := openStore(t, dir, options{disk: d})
	p := s.log(t, "p-0")
	d.before = func() { s.env.Closed.Store(true) }
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(3, layout.SuffixLog)), testbatch.Log(t, 3, 5, "a"))
	if err := p.relist(); !errors.Is(err, layout.ErrClosed) || p.Offline() != nil || strings.Contains(s.output.String(), "can't be read") {
		t.Errorf("%v, offline: %v\n%s", err, p.Offline(), s.output.String())
	}
}

// TestReadWhileTruncated reads a log that a broker has truncated since the last refresh. Readers must look
// at the log again, and not return an error of the disk.
func TestReadWhileTruncated(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 9, "a")})
	p := openStore(t, dir, options{}).log(t, "p-0")
	s := p.Segments()[0]
	if err := os.Truncate(s.Path(layout.SuffixLog), int64(len(testbatch.Log(t, 0, 5, "a")))); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 10)
	if err := s.ReadFull(b, s.Size()-int64(len(b))); !p.Replaced(err) {
		t.Errorf("%v, which isn't taken for a change of the log", err)
	}
	if got := text(t, p); got != "a0\na1\na2\na3\na4\n" || p.CorruptBatches() > 0 {
		t.Errorf("%q, with %d damaged batches", got, p.CorruptBatches())
	}
}
