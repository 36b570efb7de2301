package mirror

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func TestRecordsDontWaitForGroups(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1 2")
		w.opts.Once = true
		w.listDelay = 5 * time.Second
		w.start()
		w.pass(time.Second)
		if p := w.m.Status().Partitions["a-0"]; p.LogEndOffset != 2 {
			w.t.Errorf("while the groups are listed: %+v", p)
		}
		w.must(w.wait())
	})
}

// TestCommitDuringSingleRun commits a new record before, during and after the fetch that has found the end of its log. The
// simulated clock also shows that no fetch waits for more records.
func TestCommitDuringSingleRun(t *testing.T) {
	const step = 200 * time.Microsecond
	for at := step / 2; at < 3*time.Millisecond; at += step {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "1")
			w.opts.Once = true
			w.listDelay = at + step/4
			begun := time.Now()
			w.start()
			w.pass(at)
			w.change(func() {
				w.produce(l, "2")
				w.commit("g", "a", 2)
			})
			w.must(w.wait())
			if took := time.Since(begun); took > 400*time.Millisecond {
				w.t.Errorf("with a commit after %v, the run takes %v", at, took)
			}
			w.checkGroups(dir, "g:a=2")
			w.checkRecords(dir, "a-0", "0:1 1:2")
		})
	}
}

func TestCrashInFirstCopy(t *testing.T) {
	crashAtEachStep(t, func(w *world, crash func()) {
		w.produce(w.create("a"), "1 2")
		crash()
		w.must(w.once())
		w.checkRecords(dir, "a-0", "0:1 1:2")
		w.checkFirstEpoch()
		w.checkNoDamage()
		w.aside(0)
	})
}

func TestFirstEpochSurvivesPowerFailure(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1")
		w.start()
		<-w.m.CaughtUp()
		w.afterPowerFailures((*world).checkFirstEpoch)
	})
}

func (w *world) checkFirstEpoch() {
	w.t.Helper()
	file, err := layout.ReadFile(w.disk, dir+"/a-0/"+layout.EpochFile)
	w.must(err)
	if epochs, err := layout.ParseEpochs(file); err != nil || len(epochs) != 1 {
		w.t.Errorf("the leader epoch checkpoint has %q: %v", file, err)
	}
}

// With thousands of partitions, their syncs take most of the time of a first copy.
func TestSyncsForEachPartition(t *testing.T) {
	const partitions, most = 100, 9
	simulate(t, func(w *world) {
		for i, l := range w.createWide("a", partitions) {
			w.produce(l, fmt.Sprint(i))
		}
		var syncs atomic.Int64
		w.disk.Fail(func(op memdisk.Op) error {
			if strings.HasPrefix(op.Name, "Sync") {
				syncs.Add(1)
			}
			return nil
		})
		w.must(w.once())
		if each := syncs.Load() / partitions; each > most {
			w.t.Errorf("%d syncs for each partition, want %d", each, most)
		}
		w.read(dir, "a-99", func(p *logstore.Partition) {
			if p.EndOffset() != 1 {
				w.t.Errorf("the last partition ends at %d", p.EndOffset())
			}
		})
	})
}
