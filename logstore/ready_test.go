package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// slowDisk is a disk that reads the logs of one partition only after its gate is open.
type slowDisk struct {
	disk.OS
	partition string
	gate      chan struct{}
}

func (d *slowDisk) Edit(name string) (disk.File, error) {
	f, err := d.OS.Edit(name)
	if err != nil || !strings.Contains(name, d.partition) || !strings.HasSuffix(name, layout.SuffixLog) {
		return f, err
	}
	return &slowFile{f, d.gate}, nil
}

func (d *slowDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	if err != nil || !strings.Contains(name, d.partition) || !strings.HasSuffix(name, layout.SuffixLog) {
		return f, err
	}
	return &slowFile{f, d.gate}, nil
}

type slowFile struct {
	disk.File
	gate chan struct{}
}

func (f *slowFile) ReadAt(b []byte, off int64) (int, error) {
	<-f.gate
	return f.File.ReadAt(b, off)
}

// crashedStore returns the directory of a store with two partitions that was not closed.
func crashedStore(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "slow", nil), "a", "b")
	teststore.Produce(t, teststore.NewTopic(t, s, "fast", nil), "c")
	teststore.Close(t, s)
	for _, name := range []string{layout.CleanShutdownFile, layout.RecoveryPointFile} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestOpenInBackground opens a store in the background. Each partition can be used as soon as its own log was read. Until
// then, operations fail with ErrRecovering, and a mount waits. "recovery" in the status tells how many "bytes" of "total"
// have been read.
func TestOpenInBackground(t *testing.T) {
	dir := crashedStore(t)
	gate := make(chan struct{})
	s := teststore.Open(t, dir, logstore.Options{Background: true, Disk: &slowDisk{partition: "slow-0", gate: gate}})
	fast, slow := teststore.Partition(t, s, "fast-0"), teststore.Partition(t, s, "slow-0")
	<-fast.Ready()
	teststore.Produce(t, fast, "d")
	if got := teststore.Text(t, fast, format.Values); got != "c\nd\n" {
		t.Errorf("the other partition has %q", got)
	}
	for slow.Views.Log.Progress().Total == 0 {
		runtime.Gosched()
	}
	st := slow.Status()
	if n, all := s.Recovery(); n != 1 || st.Writable || st.Recovery == nil || all.Bytes >= all.Total {
		t.Errorf("%d in recovery, %+v; status %+v", n, all, st)
	}
	_, located := slow.Locate(0)
	_, timed := slow.OffsetForTime(0)
	_, sized := slow.View(format.Values).SizeContext(t.Context())
	_, written := produce.NewLineWriter(slow, format.Values).Write([]byte("e\n"))
	listed := slow.Offsets(0)
	for i, err := range []error{located, timed, sized, written, listed.Err(), slow.Sync(), slow.Refresh(), s.DeleteTopic("slow")} {
		if !errors.Is(err, partition.ErrRecovering) {
			t.Errorf("%d: %v", i, err)
		}
	}
	sizes := make(chan error, 1)
	go func() {
		_, err := s.MeasureSizes(t.Context()) // waits for all logs
		sizes <- err
	}()
	close(gate)
	if err := <-sizes; err != nil || slow.Status().Recovery != nil {
		t.Errorf("measure sizes: %v", err)
	}
	teststore.Produce(t, slow, "f")
	if got := teststore.Text(t, slow, format.Values); got != "a\nb\nf\n" {
		t.Errorf("after its recovery it has %q", got)
	}
	if st := slow.Status(); !st.Writable || st.Recovery != nil || st.LogEndOffset != 3 {
		t.Errorf("%+v", st)
	}
}

// TestSizingProgress checks that the progress of MeasureSizes exists only while that runs. It is "sizing" in the root's
// status, and tells how many "bytes" of "total" have been measured.
func TestSizingProgress(t *testing.T) {
	dir := crashedStore(t)
	// If the sizes were saved, MeasureSizes would read the log to check them, before it has a progress.
	if err := os.Remove(filepath.Join(dir, "slow-0", "00000000000000000000.valuestext")); err != nil {
		t.Fatal(err)
	}
	gate, opened := make(chan struct{}), make(chan struct{})
	var opener sync.WaitGroup
	opener.Go(func() {
		for {
			select {
			case gate <- struct{}{}:
			case <-opened:
				return
			}
		}
	})
	s := teststore.Open(t, dir, logstore.Options{Disk: &slowDisk{partition: "slow-0", gate: gate}})
	close(opened)
	opener.Wait()

	sizes := make(chan error, 1)
	go func() {
		_, err := s.MeasureSizes(t.Context())
		sizes <- err
	}()
	err := fixture.Wait(func() error {
		if p := s.Sizing(); p == nil || p.Bytes >= p.Total {
			return fmt.Errorf("the progress is %+v while a log can't be read", p)
		}
		return nil
	})
	close(gate)
	if err := errors.Join(err, <-sizes); err != nil || s.Sizing() != nil {
		t.Errorf("measure sizes: %v; afterwards the progress is %+v", err, s.Sizing())
	}
}

// TestOpenBrokerInBackground opens a broker's directory in the background. Consumer groups are
// available when all their commits were read.
func TestOpenBrokerInBackground(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 2, "a"))
	slow := filepath.Join(b.Dir, naming.GroupsTopic+"-0", layout.SegmentFile(0, layout.SuffixLog))
	if err := os.Mkdir(filepath.Dir(slow), 0o755); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, slow, testbatch.Log(t, 0, 3, "b"))
	gate := make(chan struct{})
	s := teststore.Open(t, b.Dir, logstore.Options{Background: true, Disk: &slowDisk{partition: naming.GroupsTopic, gate: gate}})
	p := teststore.Partition(t, s, naming.GroupsTopic+"-0")
	<-teststore.Partition(t, s, "p-0").Ready()
	if got := b.Values(s); got != "a0\na1\n" {
		t.Errorf("the other partition has %q", got)
	}
	if _, err := p.Locate(0); !errors.Is(err, partition.ErrRecovering) {
		t.Errorf("%v", err)
	}
	listed := make(chan error)
	go func() {
		_, err := s.Groups()
		listed <- err
	}()
	close(gate)
	if err := <-listed; err != nil {
		t.Error(err)
	}
	if got := teststore.Text(t, p, format.Values); got != "b0\nb1\nb2\n" {
		t.Errorf("%q", got)
	}
}

// TestCloseInRecovery checks that a store that is closed while it reads its logs loses nothing.
func TestCloseInRecovery(t *testing.T) {
	dir := crashedStore(t)
	gate := make(chan struct{})
	s := teststore.Open(t, dir, logstore.Options{Background: true, Disk: &slowDisk{partition: "slow-0", gate: gate}})
	fast := teststore.Partition(t, s, "fast-0")
	<-fast.Ready()
	closed := make(chan error)
	go func() { closed <- s.Close() }()
	for !fast.Views.Log.Shared.Closed.Load() {
		runtime.Gosched()
	}
	close(gate)
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, layout.CleanShutdownFile)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("there is a marker of a clean shutdown: %v", err)
	}
	s = teststore.Open(t, dir, logstore.Options{})
	if got := teststore.Text(t, teststore.Partition(t, s, "slow-0"), format.Values); got != "a\nb\n" {
		t.Errorf("it has %q", got)
	}
}
