package local

import (
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/internal/source/activity"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
)

// pausingDisk makes the opening and creating of logs wait while it is paused.
type pausingDisk struct {
	disk.OS
	paused atomic.Bool
	resume chan struct{}
}

func (d *pausingDisk) wait(name string) {
	if d.paused.Load() && strings.Contains(name, ".log") {
		<-d.resume
	}
}

func (d *pausingDisk) Open(name string) (disk.File, error) {
	d.wait(name)
	return d.OS.Open(name)
}

func (d *pausingDisk) Create(name string) (disk.File, error) {
	d.wait(name)
	return d.OS.Create(name)
}

func mustSample(t *testing.T, store *logstore.Store) *activity.Sample {
	t.Helper()
	s, err := New(store).Sample(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSampleWhileCleaning(t *testing.T) {
	d := &pausingDisk{resume: make(chan struct{})}
	store := teststore.Open(t, t.TempDir(), logstore.Options{Disk: d, ByHand: true})
	p := teststore.NewTopic(t, store, "t", teststore.Compacted())
	teststore.Put(t, p, "k", "old")
	teststore.Put(t, p, "k", "new")
	teststore.Roll(t, p)
	d.paused.Store(true)
	done := make(chan error)
	go func() {
		_, err := p.Compact(t.Context())
		done <- err
	}()
	func() {
		defer close(d.resume)
		fixture.Eventually(t, func() bool { return mustSample(t, store).Partitions[0].Cleaning })
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if s := mustSample(t, store); s.Partitions[0].Cleaning || s.Partitions[0].CleanedTo != 2 || s.Cleaner.Passes != 1 || s.Cleaner.FreedBytes <= 0 {
		t.Errorf("after the pass: %+v, %+v", s.Partitions[0], s.Cleaner)
	}
}

func TestSampleWhileRecovering(t *testing.T) {
	fixture.UseRealLimits(t) // the first sample can't get the groups
	dir, d := t.TempDir(), &pausingDisk{resume: make(chan struct{})}
	teststore.Put(t, teststore.NewTopic(t, teststore.Open(t, dir, logstore.Options{}), "t", nil), "k", "v")
	d.paused.Store(true)
	store := teststore.Open(t, dir, logstore.Options{Disk: d, ReadOnly: true, Background: true})
	if p := mustSample(t, store).Partitions[0]; p.Recovery == nil || p.End != activity.Unknown {
		t.Errorf("before the log is open: %+v", p)
	}
	close(d.resume)
	if p := sampleAfterRecovery(t, store); p.End != 1 {
		t.Errorf("after the log is open: %+v", p)
	}
}

func sampleAfterRecovery(t *testing.T, store *logstore.Store) (p activity.Partition) {
	t.Helper()
	fixture.Eventually(t, func() bool {
		p = mustSample(t, store).Partitions[0]
		return p.Recovery == nil
	})
	return p
}
