package mirror

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/logstore/check"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func TestLostRecordsAreSetAside(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "a b c,d") })
		w.do(func() { l.elect(2); w.produce(l, "B C D E") })
		w.checkRecords(dir, "a-0", "0:a 1:B 2:C 3:D 4:E")
		w.checkRecords(w.aside(1)[0], "a-0", "1:b 2:c 3:d")
		w.log.CheckCounts(w.t, map[string]int{"first-offset=1 last-offset=3": 1})
		if n := w.m.Summary().TruncatedOffsets; n != 3 {
			w.t.Errorf("%d offsets were truncated, want 3", n)
		}
	})
}

// TestSettingAsideNeedsNoRoom: whole segments are linked. Without hard links, the mirror waits for room to copy them.
func TestSettingAsideNeedsNoRoom(t *testing.T) {
	for _, links := range []bool{true, false} {
		simulate(t, func(w *world) {
			w.disk.Fail(func(op memdisk.Op) error {
				if op.Name == "Link" && !links {
					return syscall.EPERM
				}
				if op.Name == "WriteAt" && strings.Contains(op.Path, "-stray") && !links && w.free.Load() < 2<<20 {
					w.t.Error("a copy was begun without room to finish it")
				}
				return nil
			})
			l, large := w.create("a", "segment.bytes", "100"), strings.Repeat("x", 5000)
			w.start()
			w.do(func() { w.produce(l, "a b "+large) })
			w.free.Store(1<<20 + 2000)
			w.do(func() { l.elect(2); w.produce(l, "B C") })
			if !links {
				w.aside(0)
				w.checkRecords(dir, "a-0", "0:a 1:b 2:"+large)
				w.do(func() { w.free.Store(2 << 20) })
			}
			w.checkRecords(dir, "a-0", "0:a 1:B 2:C")
			w.checkRecords(w.aside(1)[0], "a-0", "1:b 2:"+large)
		})
	}
}

// TestRestoredCluster: the same leader epoch has other records than before, so the leader notices nothing.
func TestRestoredCluster(t *testing.T) {
	for _, restored := range []string{"a B C D", "a b,c D", "a b c,D"} {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "a b c")
			w.must(w.once())
			*l = *newFakeLog()
			w.produce(l, restored)
			if err := w.once(); !errors.Is(err, partition.ErrOtherHistory) {
				w.t.Errorf("%s: got %v, want %v", restored, err, partition.ErrOtherHistory)
			}
			l.start = l.end // now there is nothing to compare with
			w.start()
			w.do(func() { l.elect(0); w.produce(l, "E") })
			w.checkNoDamage()
			w.checkRecords(dir, "a-0", "0:a 1:b 2:c")
			w.log.CheckCounts(w.t, map[string]int{"another record batch at offset 2": 1, "resolved": 0})
		})
	}
}

// TestRestoredWhileRunning: a leader isn't trusted after an election or an outage, not even with its log start offset.
func TestRestoredWhileRunning(t *testing.T) {
	for _, outage := range []error{nil, errors.New("refused")} {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.start()
			w.do(func() { w.produce(l, "a b c") })
			w.do(func() { w.down[0] = outage })
			w.do(func() {
				*l = *newFakeLog()
				w.produce(l, "A B C D")
				if l.start, w.down[0] = 2, nil; outage == nil {
					l.elect(0)
				}
			})
			w.do(func() { l.start = 3 })
			w.checkRecords(dir, "a-0", "0:a 1:b 2:c")

			w.must(w.stop())
			w.must(w.disk.Rename(dir+"/a-0", "/a-0")) // as the documentation advises
			w.must(w.once())
			w.checkRecords(dir, "a-0", "3:D")
		})
	}
}

// TestErrorOutlastsComparison: each new attempt begins with a comparison, whose success doesn't resolve the problem.
func TestErrorOutlastsComparison(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "a b")
		l.batches[1].raw[64]++
		w.start()
		for range 2000 {
			if w.pass(time.Millisecond); w.m.Status().Partitions["a-0"].Error == "" && time.Since(w.m.started) > 10*time.Millisecond {
				w.t.Fatal("the damaged batch is no longer reported")
			}
		}
	})
}

// TestRestoredClusterIsShorter: the records that a truncation has left are compared, too.
func TestRestoredClusterIsShorter(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "a b c") })
		w.do(func() { *l = *newFakeLog(); w.produce(l, "A B") })
		w.do(func() { w.produce(l, "C D") })
		w.checkRecords(dir, "a-0", "0:a 1:b")
		w.checkRecords(w.aside(1)[0], "a-0", "2:c")
		w.log.CheckCounts(w.t, map[string]int{"another record batch at offset 1": 1})
	})
}

// TestLastBatchIsGone: the mirror goes on if the leader has nothing to compare with.
func TestLastBatchIsGone(t *testing.T) {
	for _, remove := range []func(*fakeLog){(*fakeLog).clean, func(l *fakeLog) { l.start = 1 }, func(l *fakeLog) { l.batches[0].raw[64]++ }} {
		simulate(t, func(w *world) {
			l := w.create("a", "cleanup.policy", "compact,delete")
			w.keep = new(layout.KeepForever)
			w.produce(l, "k=1")
			w.must(w.once())
			w.produce(l, "k=2")
			remove(l)
			w.must(w.once())
			w.checkRecords(dir, "a-0", "0:1 1:2")
			w.log.CheckCounts(w.t, map[string]int{"WARN": 0})
		})
	}
}

// TestEpochsNewerThanLog: a backup may have the segments from before an unclean election, and the epochs from after it.
func TestEpochsNewerThanLog(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "a b c d")
		w.must(w.once())
		l.elect(2)
		w.produce(l, "C D E")
		w.must(layout.ReplaceFile(w.disk, dir+"/a-0/"+layout.EpochFile, layout.AppendEpochs(nil, l.epochs)))
		w.must(w.once())
		w.checkRecords(dir, "a-0", "0:a 1:b 2:C 3:D 4:E")
		w.checkNoDamage()
	})
}

// TestLostAfterLongGap: the copy has skipped to its first batch, but the cluster loses that before there is room for it.
func TestLostAfterLongGap(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() {})
		w.disk.Fail(func(op memdisk.Op) error {
			if op.Name == "WriteAt" && strings.HasSuffix(op.Path, layout.SuffixLog) {
				return syscall.ENOSPC
			}
			return nil
		})
		w.do(func() { l.end = 1 << 32; w.produce(l, "lost") })
		w.do(func() { l.elect(1); w.produce(l, "a") })
		w.do(func() { w.disk.Fail(nil) })
		w.checkRecords(dir, "a-0", "0:a")
	})
}

// TestLostRecordsInBucket: the log has gaps between its segments, which are no damage.
func TestLostRecordsInBucket(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		l := w.create("a", "cleanup.policy", "compact", "segment.bytes", "100")
		w.produce(l, "a=1 b=1 b=2 c=1 c=2 d=1")
		w.must(w.once())
		l.elect(2)
		w.must(w.once())
		w.log.CheckCounts(w.t, map[string]int{"--rename=a=a-0-": 1})
		w.readNewest(func(s *state) {
			entries, err := aside.List(s.disk, s.disk.Dir())
			if err != nil || len(entries) != 1 || entries[0].Offsets != 2 {
				w.t.Fatalf("got %v, %v", entries, err)
			}
			opts := check.Options{Disk: s.disk, Found: func(check.Finding) {}}
			sum, err := backup.Medium{FS: s.disk}.CheckSetAside(w.t.Context(), s.disk.Dir(), entries[0], opts)
			if err != nil || sum.Damage > 0 || sum.Records == 0 {
				w.t.Errorf("got %+v, %v", sum, err)
			}
		})
	})
}
