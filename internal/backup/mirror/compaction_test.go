package mirror

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestMissedTombstone also checks that the policy counts that the topic has now, not the one of the last run.
func TestMissedTombstone(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "gone=1 kept=2")
		w.must(w.once())
		w.topics["a"].config["cleanup.policy"] = "compact"
		w.produce(l, "gone= new=3")
		l.clean()
		w.pass(7 * day)
		l.clean()
		w.must(w.once())
		w.checkRecords(dir, "a-0", "1:2 3:3")
		w.checkRecords(w.aside(1)[0], "a-0", "0:1 1:2")
	})
}

// TestPauseWithoutCleaning: if the leader still has all records, no tombstone was missed.
func TestPauseWithoutCleaning(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "cleanup.policy", "compact")
		for range 2 {
			w.produce(l, "k=v")
			w.must(w.once())
			w.pass(7 * day)
		}
		w.checkRecords(dir, "a-0", "0:v 1:v")
		w.aside(0)
	})
}

// TestCleaningDuringFirstCopy: however old a tombstone is, it outlasts its value by delete.retention.ms. So a first
// copy can go on when the leader cleans the log.
func TestCleaningDuringFirstCopy(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "cleanup.policy", "compact")
		w.produce(l, "gone=1 kept=2 gone= kept=3")
		w.pass(7 * day)
		w.opts.Rate = int64(len(l.batches[0].raw))
		w.start()
		w.pass(500 * time.Millisecond)
		w.do(l.clean)
		w.checkRecords(dir, "a-0", "0:1 2: 3:3")
		w.aside(0)
	})
}

// TestInterruptedSecondCopy: a partition that is being copied again isn't set aside once more after a restart.
func TestInterruptedSecondCopy(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "cleanup.policy", "compact")
		w.produce(l, "a=1")
		w.must(w.once())
		w.produce(l, "b=2 b=3 c=4 d=5 e=6 f=7 f=8")
		w.pass(7 * day)
		l.clean()
		w.opts.Rate = int64(len(l.batches[0].raw))
		w.start()
		w.pass(3500 * time.Millisecond)
		w.aside(1)
		if end := w.m.Status().Partitions["a-0"].LogEndOffset; end == 0 || end > 6 {
			w.t.Fatalf("the second copy ends at %d, want it before the last gap", end)
		}
		w.must(w.stop())
		w.must(w.once())
		w.checkRecords(dir, "a-0", "0:1 2:3 3:4 4:5 5:6 7:8")
		w.aside(1)
	})
}

// TestPowerFailsDuringSecondCopy: records that never reached the disk aren't taken for cleaned ones.
func TestPowerFailsDuringSecondCopy(t *testing.T) {
	for seed := range uint64(20) {
		simulate(t, func(w *world) {
			l := w.create("a", "cleanup.policy", "compact", "segment.bytes", "100")
			w.produce(l, "a=1 b=2 c=3 d=4 e=5")
			w.must(w.once())
			l.elect(1)
			written := false
			w.disk.Fail(func(op memdisk.Op) error {
				written = written || op.Name == "WriteAt" && strings.HasSuffix(op.Path, layout.SuffixLog)
				if written && op.Name == "Sync" {
					return memdisk.ErrStopped
				}
				return nil
			})
			if err := w.once(); !errors.Is(err, memdisk.ErrStopped) {
				w.t.Fatalf("got %v, want %v", err, memdisk.ErrStopped)
			}
			w.disk = w.disk.Crash(rand.New(rand.NewPCG(seed, 0)))
			w.must(w.once())
			w.checkRecords(dir, "a-0", "0:1 1:2 2:3 3:4")
		})
	}
}

// TestUnknownPolicy: the copy isn't compacted while nobody can tell whether the topic still is.
func TestUnknownPolicy(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "cleanup.policy", "compact", "segment.bytes", "100")
		w.must(w.once())
		w.topics["a"].configErr = cluster.ErrDenied
		w.opts.AllowMissingSettings = true
		w.produce(l, "k=1 k=2 k=3")
		w.must(w.once())
		w.checkRecords(dir, "a-0", "0:1 1:2 2:3")
		w.topics["a"].configErr = nil
		w.must(w.once())
		w.checkRecords(dir, "a-0", "1:2 2:3")
	})
}

// TestPolicyOfRecreatedTopic: the copy of a deleted topic doesn't get the configuration of its successor, even if it
// can't be set aside yet.
func TestPolicyOfRecreatedTopic(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.do(func() { w.produce(w.create("a", "segment.bytes", "100"), "k=1 k=2 k=3") })
		w.do(func() { w.down[2] = errors.New("refused"); w.create("a", "cleanup.policy", "compact") })
		w.do(func() { clear(w.down) })
		w.checkRecords(w.aside(1)[0], "a-0", "0:1 1:2 2:3")
	})
}

// TestErasure: a single run compacts an erased value away, if the topic limits the lag of its compaction.
func TestErasure(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "cleanup.policy", "compact")
		w.produce(l, "gone=secret kept=2")
		w.must(w.once())
		w.topics["a"].config["max.compaction.lag.ms"] = "60000"
		w.produce(l, "gone=")
		w.pass(61 * time.Second)
		w.produce(l, "gone=")
		w.must(w.once())
		w.checkRecords(dir, "a-0", "1:2 2: 3:")
	})
}
