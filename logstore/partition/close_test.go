package partition

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// TestCloseBeforeWaitingSync lets a truncation and Close pass a sync that waits for its turn.
func TestCloseBeforeWaitingSync(t *testing.T) {
	s := openStore(t, t.TempDir(), options{})
	p := s.log(t, "t-0")
	put(t, p, "a")
	put(t, p, "b")
	want := p.EndOffset()
	if _, err := p.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	closeStore(t, s)
	if err := p.SyncTo(want); err != nil {
		t.Errorf("sync: %v", err)
	}
	if err := p.CheckUsable(); err != nil {
		t.Errorf("after the sync: %v", err)
	}
}

// slowRemoval is a disk on which the first removal of a deleted segment's file waits until resume is closed.
type slowRemoval struct {
	disk.OS
	hasBegun      atomic.Bool
	begun, resume chan struct{}
}

func (d *slowRemoval) Remove(name string) error {
	if strings.HasSuffix(name, layout.SuffixDeleted) && !d.hasBegun.Swap(true) {
		close(d.begun)
		<-d.resume
	}
	return d.OS.Remove(name)
}

// TestCloseInDelayedDeletion closes a log just after file.delete.delay.ms has passed. Close must leave none of the files.
func TestCloseInDelayedDeletion(t *testing.T) {
	d := &slowRemoval{begun: make(chan struct{}), resume: make(chan struct{})}
	defer close(d.resume)
	s := openStore(t, t.TempDir(), options{disk: d, topic: map[string]string{"file.delete.delay.ms": "1"}})
	p := s.log(t, "t-0")
	put(t, p, "a")
	if err := p.Roll(); err != nil {
		t.Fatal(err)
	}
	if _, err := p.DeleteRecords(1); err != nil {
		t.Fatal(err)
	}
	<-d.begun
	closeStore(t, s)
	left, err := filepath.Glob(p.Path("*" + layout.SuffixDeleted))
	if err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
