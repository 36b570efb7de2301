package e2e

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/powercut"
)

// commitUnsynced writes a record without a sync, and durably commits the offset after it.
func commitUnsynced(m *model, point string) error {
	w := &worker{model: m, number: len(kinds), point: point}
	id, _ := w.add(w.number, topicPlain, groupLog)
	if err := os.WriteFile(filepath.Join(point, groupLog, "write"), []byte(valueOf(id)+"\n"), 0); err != nil {
		return err
	}
	log, err := readPartition(point, topicPlain, groupLog)
	if err != nil {
		return err
	}
	end := strconv.FormatInt(log.end, 10)
	return w.writeLine(groupOffset, end, w.set(groupOffset, end))
}

// lateRecords is how many records are written between two power failures.
const lateRecords = 30

// cutDuringStart lets the power fail again during the start after a failure at a moment. The store must then be as after
// the first failure, but for the records that were written in between. The group must not skip these.
func cutDuringStart(t *testing.T, m *model, rng *rand.Rand, moment int64, content *os.File) {
	t.Helper()
	recording, end, synced := recordStart(t, content)
	if end < 0 {
		return // the first failure came before the group's log existed
	}
	for _, n := range []int{recording.At(synced), rng.IntN(recording.At(synced) + 1)} {
		second, left, err := recording.Cut(rng, n)
		if err != nil {
			t.Fatal(err)
		}
		found := readAfterCut(t, left)
		late := found.logs[groupLog].cutAt(end)
		if late > lateRecords || late < lateRecords && second >= synced {
			t.Errorf("%d of the %d records between the failures are there", late, lateRecords)
		}
		if offset, err := strconv.ParseInt(found.settings[groupOffset], 10, 64); err == nil && offset > end {
			t.Errorf("the group is at %d, and skips records that were written from %d on", offset, end)
		}
		if problems := m.check(found, moment); len(problems) > 0 {
			t.Errorf("after a second failure at %d of %d:\n%s", n, recording.Len(), strings.Join(problems[:min(len(problems), 10)], "\n"))
		}
	}
}

// recordStart mounts the store on a disk, keeps one log from being recovered, and writes to the group's log. It returns the
// recorded writes, where that log ended before (−1 if it was missing), and the moment when the records were synced.
func recordStart(t *testing.T, content *os.File) (_ *powercut.Recording, end, synced int64) {
	t.Helper()
	disk := powercut.Start(t, "powercut-device", content)
	point, store := t.TempDir(), filepath.Join(disk.Dir, "store")
	release := holdSegments(t, filepath.Join(store, topicKeyed+"-0"))
	daemon := mountForWork(t, store, point, "-c", "log.cleaner.enable=false")
	end = -1
	log, err := readPartition(point, topicPlain, groupLog)
	if err == nil {
		end = log.end
		w := &worker{model: newModel(disk.Now, true), point: point}
		err = w.writeLine(filepath.Join(groupLog, "write"), strings.Repeat("0:late\n", lateRecords-1)+"0:late")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	synced = disk.Now()
	release()
	unmount(t, daemon, point)
	recording, err := disk.Stop()
	if err != nil {
		t.Fatal(err)
	}
	return recording, end, synced
}

// holdSegments takes leases on the segments of a partition. Until release is called, opening them for writing waits.
func holdSegments(t *testing.T, dir string) (release func()) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		t.Fatal(err)
	}
	var held []*os.File
	for _, name := range names {
		f, err := os.Open(name)
		if err == nil {
			held = append(held, f)
			_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		for _, f := range held {
			_ = f.Close() // it wasn't written
		}
	}
}

// readAfterCut returns the content of the store on a disk, and closes that.
func readAfterCut(t *testing.T, content *os.File) *foundStore {
	t.Helper()
	disk, point := powercut.Start(t, "powercut-device", content), t.TempDir()
	daemon := mountForWork(t, filepath.Join(disk.Dir, "store"), point, "-c", "log.cleaner.enable=false")
	found, err := readMount(point)
	unmount(t, daemon, point)
	_, stopped := disk.Stop()
	if err := errors.Join(err, stopped, content.Close()); err != nil {
		t.Fatal(err)
	}
	return found
}

// cutAt removes the records from an offset on, and returns their number.
func (log *foundLog) cutAt(end int64) int64 {
	removed := max(log.end-end, 0)
	log.end -= removed
	log.records = slices.DeleteFunc(log.records, func(r foundRecord) bool { return r.Offset >= end })
	return removed
}
