package storetest

import (
	"path/filepath"
	"sync"
	"testing"

	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// halfwayDisk calls halfway when the indexes of a cleaned segment have their final names, but its log doesn't.
type halfwayDisk struct {
	disk.OS
	halfway func()
}

func (d *halfwayDisk) SyncDir(dir string) error {
	swaps, err := filepath.Glob(filepath.Join(dir, "*"+layout.SuffixSwap))
	if len(swaps) == 1 && filepath.Base(swaps[0]) == layout.SegmentFile(0, layout.SuffixLog+layout.SuffixSwap) {
		var g sync.WaitGroup
		g.Go(d.halfway) // this goroutine holds locks of the cleaner
		g.Wait()
	}
	return err
}

// TestReadDuringSwap measures a cleaned segment while its files are renamed. That must leave no file behind.
func TestReadDuringSwap(t *testing.T) {
	var d halfwayDisk
	dir, read := t.TempDir(), ""
	s := openStore(t, dir, logstore.Options{Disk: &d, ByHand: true})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted())
	d.halfway = sync.OnceFunc(func() { read = teststore.Text(t, p, format.TSV) })
	teststore.Put(t, p, "key", "old")
	teststore.Put(t, p, "key", "new")
	teststore.Roll(t, p)
	if _, err := p.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, s)
	if found := checked(t, dir); len(found) > 0 || read != "key\tnew\n" {
		t.Errorf("read %q, and check finds %+v", read, found)
	}
}
