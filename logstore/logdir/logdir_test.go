package logdir

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// A directory is listed again if its modification time has changed, and for a while after a change.
func TestStaleListing(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1_000_000 + int64(ms)) }
	for _, c := range []struct {
		listed, modified, now time.Time
		want                  bool
	}{
		{at(10_000), at(0), at(20_000), false},
		{at(10_000), at(1), at(20_000), true},   // modified since then
		{at(1000), at(0), at(1010), false},      // listed a moment ago
		{at(1000), at(0), at(1050), true},       // a later change may have the same time
		{at(2001), at(0), at(1_000_000), false}, // a later change would have another time
	} {
		var l Listing
		l.Done(at(0), c.listed)
		if got := l.Stale(c.modified, c.now); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	for listed, want := range map[int]bool{201: true, 202: false} { // the file system stores fractions of seconds
		var l Listing
		l.Done(at(1), at(listed))
		if got := l.Stale(at(1), at(1_000_000)); got != want {
			t.Errorf("listed %d ms after the change: %v", listed-1, got)
		}
	}
}

// Calls that wait for the same write share it, and the offsets are collected after the last one began.
func TestCheckpointsAreWrittenOnce(t *testing.T) {
	disk := memdisk.New()
	if err := disk.Mkdir("/log"); err != nil {
		t.Fatal(err)
	}
	d, tp := New(disk, slog.New(slog.DiscardHandler), "/log"), naming.TopicPartition{Topic: "t"}
	var offset, collected atomic.Int64
	var call func()
	var calls sync.WaitGroup
	call = func() {
		offset.Add(1)
		if err := d.WriteCheckpoints(func(c *Checkpoints) {
			collected.Add(1)
			if collected.Load() == 1 { // the others wait
				for range 10 {
					calls.Go(call)
				}
				fixture.Eventually(t, func() bool { return d.calls.Load() == 11 })
			}
			c.RecoveryPoints[tp] = offset.Load()
		}); err != nil {
			t.Error(err)
		}
	}
	call()
	calls.Wait()
	if n := collected.Load(); n != 2 {
		t.Errorf("%d writes, want 2", n)
	}
	again := New(disk, slog.New(slog.DiscardHandler), "/log")
	if err := again.ReadCheckpoints(func(path string, err error) {
		if err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}); err != nil {
		t.Fatal(err)
	}
	for _, d := range []*Dir{d, again} {
		if got := d.Checkpoints().RecoveryPoints[tp]; got != 11 {
			t.Errorf("the recovery point is %d, want 11", got)
		}
	}
}

// The directory fails with an error of the disk, but not if the disk is full, and works again after
// the next successful write.
func TestFailedDisk(t *testing.T) {
	d := New(memdisk.New(), slog.New(slog.DiscardHandler), "/log")
	for _, c := range []struct{ result, want error }{
		{unix.ENOSPC, nil}, {fmt.Errorf("write: %w", unix.EIO), unix.EIO}, {unix.ENOSPC, unix.EIO}, {nil, nil},
	} {
		d.RecordWriteResult(c.result)
		if got := d.Failed(); !errors.Is(got, c.want) {
			t.Errorf("after %v: %v, want %v", c.result, got, c.want)
		}
	}
}
