package storetest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
)

// TestFaultAtEveryCall makes one call of the disk fail, at each position and in several ways. No
// acknowledged record is lost, no offset is skipped, readers continue, and later calls succeed.
// Only a failed sync takes a log offline until it is opened again.
func TestFaultAtEveryCall(t *testing.T) {
	t.Parallel()
	for i, errno := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, memdisk.ErrShort} {
		t.Run(errno.Error(), func(t *testing.T) {
			t.Parallel()
			for at := 1 + i; ; at += faultStep() {
				if !oneFault(t, errno, at) {
					break
				}
			}
		})
	}
}

// faultStep returns the distance between the calls that fail. The four errors start at different
// calls, so that each call fails with one of them. Short tests leave out most calls.
func faultStep() int {
	if testing.Short() {
		return 19
	}
	return 3
}

// oneFault runs a workload in which one call fails. It returns false if the workload has fewer
// calls.
func oneFault(t *testing.T, errno error, at int) bool {
	t.Helper()
	w := newWorld(rand.New(rand.NewPCG(7, 7)), func(format string, a ...any) {
		t.Helper()
		t.Fatalf("%v at call %d: %s", errno, at, fmt.Sprintf(format, a...))
	})
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	met := ""
	start := w.d.Ops()
	w.d.Fail(func(op memdisk.Op) error {
		if met != "" || op.Number < start+at || errors.Is(errno, memdisk.ErrShort) && op.Name != "WriteAt" {
			return nil
		}
		met = op.Name + " " + op.Path
		return errno
	})
	for range 15 {
		w.step()
		w.readAll()
	}
	for _, name := range slices.Sorted(maps.Keys(w.promises)) {
		if !w.promises[name].unsure {
			w.append(name, 40)
			w.deleteRecords(name)
			w.readAll()
		}
	}
	w.retain()
	w.readAll()
	_ = w.s.Close() // it fails if a partition is offline
	w.s = nil
	w.d = w.d.Kill()
	w.verify(false)
	if err := w.s.Close(); err != nil {
		w.failf("close: %v", err)
	}
	return met != ""
}

// readAll checks that readers get all acknowledged records.
func (w *world) readAll() {
	for name, p := range w.promises {
		if p.unsure {
			continue
		}
		part := w.partition(name)
		got, start := len(w.lines(part)), int(part.LogStartOffset())
		if start+got < len(p.lines) || start+got > len(p.lines)+len(p.maybe) || start < p.start || start > p.maybeStart {
			w.failf("%s: %d lines can be read, from %d on, of %d", name, got, start, len(p.lines))
		}
	}
}

// TestFaultInCleaning makes one call of a pass of the cleaner fail. No key loses its newest value: not then, not in the next
// passes, and not at the next start. After an error while segments are replaced, the log stays usable. The next start
// finishes the replacement, and then the log can be cleaned again.
func TestFaultInCleaning(t *testing.T) {
	t.Parallel()
	const keys = 5
	opts := logstore.Options{Config: config.Server{"log.cleaner.enable": "false"}}
	ended := false
	for at := 1; !ended; at++ {
		d := memdisk.New()
		opts.Disk = d
		s := mustOpen(t, "/logs", opts)
		p := teststore.NewTopic(t, s, "t", teststore.Compacted())
		want := map[string]string{}
		fill := func(n int) {
			if p.Offline() != nil {
				return // a sync has failed
			}
			for i := range n {
				key, value := fmt.Sprint("k", i%keys), fmt.Sprint("v", p.EndOffset())
				teststore.Put(t, p, key, value)
				want[key] = value
			}
			teststore.Roll(t, p)
		}
		verify := func(when string) {
			t.Helper()
			if got, _ := latestOf(t, p); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("call %d, %s: %v, want %v", at, when, got, want)
			}
		}
		fill(30)
		first, met := d.Ops()+at, false
		d.Fail(func(op memdisk.Op) error {
			if met || op.Number < first {
				return nil
			}
			met = true
			return syscall.EIO
		})
		_, _ = p.Compact(t.Context()) // it may fail; the log is verified below
		ended = !met
		d.Fail(nil)
		verify("after a pass")
		fill(20)
		_, _ = p.Compact(t.Context()) // as above
		verify("after another pass")
		fill(3)
		_ = s.Close() // it fails if a partition is offline
		opts.Disk = d.Kill()
		s = openStore(t, "/logs", opts)
		p = teststore.Partition(t, s, "t-0")
		verify("after a start")
		compact(t, p)
		verify("after a start and a pass")
	}
}
