package replay

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// journalProgress is how far a journal has got.
type journalProgress struct {
	begun, finished bool
	rows            int64
}

// writeJournal begins a journal, saves three rows one by one, and finishes. It returns what the journal has confirmed until its
// first error.
func writeJournal(t *testing.T, d *memdisk.Disk, stateDir string) (confirmed journalProgress, err error) {
	j, err := openJournal(d, stateDir, "cluster", "command", false)
	if err != nil {
		return confirmed, err
	}
	defer func() { err = errors.Join(err, j.Close()) }()
	if err := j.begin(); err != nil {
		return confirmed, err
	}
	confirmed.begun = true
	p := &partition{partitionState: &partitionState{}}
	for i := range int64(3) {
		if err := j.advance(p, mark{Next: i + 1}, []row{{old: i, new: 100 + i, count: 1}}); err != nil {
			t.Fatal(err)
		}
		if err := j.save(); err != nil {
			return confirmed, err
		}
		confirmed.rows++
	}
	err = j.Finish()
	confirmed.finished = err == nil
	return confirmed, err
}

// copyJournals copies the directories of journals from a disk in memory to a real state directory, and returns that.
func copyJournals(t *testing.T, d *memdisk.Disk, stateDir string) string {
	to := t.TempDir()
	dirs, err := d.ListDirs(stateDir)
	if layout.IgnoreMissing(err) != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		fixture.MkdirAll(t, filepath.Join(to, dir.Name))
		for _, name := range []string{journalFile, finishedFile, rowsFile} {
			content, err := layout.ReadFile(d, filepath.Join(stateDir, dir.Name, name))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			} else if err != nil {
				t.Fatal(err)
			}
			fixture.WriteFile(t, filepath.Join(to, dir.Name, name), content)
		}
	}
	return to
}

// readJournal returns what the next run finds in a state directory. It verifies the rows as that run does.
func readJournal(stateDir string) (found journalProgress, err error) {
	j, err := OpenJournal(stateDir, "cluster", "command", true)
	if err != nil {
		return found, err
	}
	found.finished = j.Finished != ""
	found.begun = j.Resumes || found.finished
	if found.finished {
		if err := j.Continue(); err != nil {
			return found, err
		}
	}
	found.rows = j.RowBytes / rowSize
	if found.rows == 0 {
		return found, nil // the next run creates rowsFile if it is missing
	}
	if j, err = openFinished(j.Dir, &j.state); err != nil {
		return found, err
	}
	return found, errors.Join(j.checkRows(), j.Close())
}

// TestJournalSurvivesPowerFailure cuts the power at each call of the disk, and after the last one. The next run must find all that
// the journal has confirmed, and each row that its state counts.
func TestJournalSurvivesPowerFailure(t *testing.T) {
	stateDir := filepath.Join(t.TempDir(), "new", "state")
	for calls, ended := 0, false; !ended; calls++ {
		d := memdisk.New()
		d.Fail(func(op memdisk.Op) error {
			if op.Number > calls {
				return memdisk.ErrStopped
			}
			return nil
		})
		confirmed, err := writeJournal(t, d, stateDir)
		if err != nil && !errors.Is(err, memdisk.ErrStopped) {
			t.Fatal(err)
		}
		ended = err == nil
		for seed := range uint64(8) {
			crashed := d.Crash(rand.New(rand.NewPCG(seed, uint64(calls))))
			found, err := readJournal(copyJournals(t, crashed, stateDir))
			lost := confirmed.begun && !found.begun || confirmed.finished && !found.finished || found.rows < confirmed.rows
			if err != nil || lost {
				t.Fatalf("power failure %d after %d calls: confirmed %+v, but found %+v, %v", seed, calls, confirmed, found, err)
			}
		}
	}
}
