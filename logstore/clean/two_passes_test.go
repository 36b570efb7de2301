package clean

import (
	"strings"
	"testing"

	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// renameDisk calls a function before a file is renamed.
type renameDisk struct {
	disk.FS
	before func(to string)
}

func (d *renameDisk) Rename(from, to string) error {
	d.before(to)
	return d.FS.Rename(from, to)
}

// TestTwoPasses checks that the cleaner skips a log while another pass replaces its segments, and
// doesn't log that it can't be cleaned.
func TestTwoPasses(t *testing.T) {
	d := &renameDisk{FS: memdisk.New(), before: func(string) {}}
	if err := d.Mkdir("/log"); err != nil {
		t.Fatal(err)
	}
	s := newStore(t, d, "/log")
	l := s.newLog(t, "t")
	for range 20 {
		l.put("k", "v")
	}
	l.roll()
	met := 0
	d.before = func(to string) {
		if strings.HasSuffix(to, layout.SuffixSwap) || strings.HasSuffix(to, layout.SuffixDeleted) {
			met++
			s.cleaner.prepareAll(t.Context(), s.logs) // as Compact does while other logs are cleaned
			s.cleaner.CleanDirty(t.Context(), s.logs)
		}
	}
	if _, err := l.Compact(t.Context()); err != nil || met == 0 {
		t.Errorf("%d calls while segments were replaced, %v", met, err)
	}
	if log := s.output.String(); strings.Contains(log, "can't be cleaned") {
		t.Errorf("logged:\n%s", log)
	}
	if err := l.Uncleanable(); err != nil {
		t.Errorf("uncleanable: %v", err)
	}
}
