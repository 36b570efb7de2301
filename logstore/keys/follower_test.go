package keys

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// TestFindWhileBuilt looks up a key while a new index reads the log. The race detector reports fields
// that both change.
func TestFindWhileBuilt(t *testing.T) {
	p := newTopic(t, nil)
	p.put("a", []byte("1"))
	var following sync.WaitGroup
	for range 50 {
		x := NewFollower(p.Log, NewBudget(1<<20, disk.OS{}, ""), false)
		following.Go(x.Follow)
		if _, _, err := (Stored{x}).Find([]byte("a")); err != nil {
			t.Error(err)
		}
	}
	close(p.Shared.Done)
	following.Wait()
}

// faultyDisk creates files that can't be read or written while broken is set.
type faultyDisk struct {
	disk.OS
	broken *atomic.Bool
}

type faultyFile struct {
	disk.File
	broken *atomic.Bool
}

func (d faultyDisk) Create(name string) (disk.File, error) {
	f, err := d.OS.Create(name)
	return faultyFile{f, d.broken}, err
}

func (f faultyFile) ReadAt(b []byte, off int64) (int, error) {
	if f.broken.Load() {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(b, off)
}

func (f faultyFile) WriteAt(b []byte, off int64) (int, error) {
	if f.broken.Load() {
		return 0, syscall.EIO
	}
	return f.File.WriteAt(b, off)
}

// TestFaultyIndexFile checks that an error of the temporary file isn't taken for a missing key, and
// that the index is right again afterwards.
func TestFaultyIndexFile(t *testing.T) {
	p := newTopic(t, nil)
	broken := new(atomic.Bool)
	p.Stored[0] = NewFollower(p.Log, NewBudget(0, faultyDisk{broken: broken}, t.TempDir()), false)
	defer p.Stored[0].Close()
	want := map[string]string{}
	for i := range 300 { // they are in different blocks of the file
		p.put(fmt.Sprint(i), []byte("x"))
		want[fmt.Sprint(i)] = "x"
	}
	for _, fault := range []string{"read", "write"} {
		if diff := cmp.Diff(want, p.list()); diff != "" {
			t.Errorf("before a fault: %s", diff)
		}
		if fault == "write" {
			p.put("7", nil)
			delete(want, "7")
		}
		broken.Store(true)
		_, err := listAll(t, p.Stored)
		broken.Store(false)
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("a list with a %s fault: %v", fault, err)
		}
	}
	if diff := cmp.Diff(want, p.list()); diff != "" {
		t.Errorf("after the faults: %s", diff)
	}
	if _, _, err := p.Find([]byte("7")); !errors.Is(err, layout.ErrNoRecord) {
		t.Errorf("a deleted key after the faults: %v", err)
	}
}
