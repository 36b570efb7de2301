package check

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// watchedDisk calls beforeOpen each time a transaction index is opened, with the number of the call.
type watchedDisk struct {
	disk.OS
	opened     atomic.Int32
	beforeOpen func(n int32)
}

func (d *watchedDisk) Open(name string) (disk.File, error) {
	if strings.HasSuffix(name, layout.SuffixTxn) {
		d.beforeOpen(d.opened.Add(1))
	}
	return d.OS.Open(name)
}

// abortedLog creates a broker's directory with an aborted transaction. It returns the name of the
// transaction index, and the content that it should have.
func abortedLog(t *testing.T) (dir, name string, entries []byte) {
	t.Helper()
	data := newBatch(t, 0, nil, []byte("value"), batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 7}})
	log := append(data, testbatch.Marker(t, 1, 7, batch.ControlAbort)...)
	dir = testbatch.Broker(t, map[int64][]byte{0: log})
	entries = []byte{0, 0}                       // the version
	for _, field := range []uint64{7, 0, 1, 2} { // producer, first and last offset, last stable offset
		entries = binary.BigEndian.AppendUint64(entries, field)
	}
	return dir, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixTxn)), entries
}

// A broker writes the marker of an aborted transaction first, and its index entry later. A missing
// entry is damage only if it doesn't appear.
func TestCheckLooksAgain(t *testing.T) {
	for _, c := range []struct {
		name             string
		inUse            bool
		appears          int32 // the number of the call of Open before which the entry is written, 0 for never
		damage, findings int
	}{
		{"the entry appears", true, 3, 0, 0},
		{"the entry never appears", true, 0, 1, 1},
		{"the broker was killed before it wrote the entry", false, 0, 0, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, name, entries := abortedLog(t)
			fixture.WriteFile(t, name, nil)
			if c.inUse {
				lock, err := disk.OS{}.Lock(filepath.Join(dir, logdir.LockFile))
				if err != nil {
					t.Fatal(err)
				}
				defer lock.Close()
			}
			d := &watchedDisk{beforeOpen: func(n int32) {
				if n == c.appears {
					fixture.WriteFile(t, name, entries)
				}
			}}
			synctest.Test(t, func(t *testing.T) { // the pauses take no time
				found := 0
				summary, err := Run(context.Background(), []string{dir}, Options{Disk: d, Found: func(f Finding) {
					if strings.HasSuffix(f.File, layout.SuffixTxn) {
						found++
						t.Log(f)
					}
				}})
				if err != nil || summary.Damage != c.damage || found != c.findings {
					t.Errorf("%+v, %d findings of the index, %v", summary, found, err)
				}
			})
			if c.inUse && d.opened.Load() < 2 {
				t.Errorf("opened %d times", d.opened.Load())
			}
		})
	}
}

// A mirror adds to the records that it has set aside, and holds only its own lock.
func TestCheckLooksAgainAtSetAside(t *testing.T) {
	mirror := t.TempDir()
	fixture.WriteFile(t, filepath.Join(mirror, layout.MirrorFile), nil)
	lock, err := disk.OS{}.Lock(filepath.Join(mirror, logdir.LockFile))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()

	whole := append(testbatch.Values(t, 0, 1000, "a"), testbatch.Values(t, 1, 1000, "b")...)
	logs := map[int64][]byte{0: whole[:len(whole)-1], 2: testbatch.Values(t, 2, 1000, "c")}
	early := filepath.Join(mirror, "p-0.20261231T120000Z-stray")
	if err := os.Rename(testbatch.Broker(t, logs), early); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(early, layout.DeletedRecordsFile), nil)

	finishWrite := func([]*partition.Log) {
		fixture.WriteFile(t, filepath.Join(early, "p-0", layout.SegmentFile(0, layout.SuffixLog)), whole)
	}
	summary, err := Run(t.Context(), []string{early}, Options{Checked: finishWrite, Found: func(f Finding) { t.Log(f) }})
	if err != nil || summary.Damage != 0 {
		t.Errorf("%+v, %v", summary, err)
	}
}
