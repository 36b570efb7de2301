package restore_test

import (
	"io/fs"
	"path/filepath"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
)

// The report names exactly the partitions in which a restored record has the timestamp Until.
func TestAtUntil(t *testing.T) {
	s := newSource(t, "a-0", "a-1", "a-2", "a-3", "a-4", "a-5")
	s.count("a-0", 9) // 6 ends a segment
	s.value("a-1", 6, noProducer, "before an older record")
	s.value("a-1", 2, noProducer, "older")
	s.value("a-2", 7, noProducer, "ends the log")
	s.value("a-2", 6, noProducer, "after the cut")
	s.value("a-3", 5, 1, "only its marker is at that time")
	s.marker("a-3", 6, 1, batch.ControlCommit)
	s.value("a-4", 6, 2, "aborted: only directories get it")
	s.marker("a-4", 6, 2, batch.ControlAbort)
	backup := s.closed()
	expect := func(target string, got []string, want ...string) {
		t.Helper()
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", target, got, want)
		}
	}
	opts := restore.Options{Until: new(int64(6))}
	expect("directory", run(t, backup, opts).AtUntil, "a-0", "a-1", "a-4")
	expect("cluster", newServer(t).restore(backup, attempt{Options: opts}).Backup.AtUntil, "a-0", "a-1")
	expect("later", run(t, backup, restore.Options{Until: new(int64(10))}).AtUntil)
}

// A dry run plans what the restore then does, and creates no file in a broker's directory.
func TestDryRunIntoExisting(t *testing.T) {
	s := newSource(t, "a-0", "a-1")
	s.count("a-1", 5)
	backup := s.closed()
	opts := stoppedBroker(t, noRetention...)
	files := func() (all []string) {
		s.must(filepath.WalkDir(opts.Brokers[0].Dir, func(path string, e fs.DirEntry, err error) error {
			s.must(err)
			info, err := e.Info()
			s.must(err)
			all = append(all, path+" "+info.ModTime().String())
			return nil
		}))
		return all
	}
	before := files()
	opts.DryRun = true
	plan := try(t, backup, opts)
	s.must(plan.err)
	if after := files(); !slices.Equal(before, after) {
		t.Errorf("the files were\n%q, and are\n%q", before, after)
	}
	opts.DryRun = false
	if done := run(t, backup, opts); len(plan.Copies) != 1 || !slices.Equal(plan.Copies, done.Copies) {
		t.Errorf("planned %v, restored %v", plan.Copies, done.Copies)
	}
}
