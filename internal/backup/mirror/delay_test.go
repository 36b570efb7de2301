package mirror

import (
	"math/rand/v2"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

const uncompacted, compactedCopy = "0:1 1:2 2:3", "1:2 2:3"

// ledger copies a topic whose records have one key, and then changes its policy.
func (w *world) ledger(before, after string) {
	w.produce(w.create("a", "cleanup.policy", before, "segment.bytes", "100"), "k=1 k=2 k=3")
	w.must(w.once())
	w.topics["a"].config["cleanup.policy"] = after
}

// runAfter checks the records after a pause and a single run.
func (w *world) runAfter(pause time.Duration, want string) {
	w.t.Helper()
	w.pass(pause)
	w.must(w.once())
	w.checkRecords(dir, "a-0", want)
}

func (w *world) checkPending(want int) {
	w.t.Helper()
	s, err := status.Read(w.disk, dir)
	w.must(err)
	if len(s.Pending) != want {
		w.t.Errorf("pending: %v, want %d", s.Pending, want)
	}
}

// TestCompactionWaits: each run warns, and neither a power failure nor another setting restarts the wait.
func TestCompactionWaits(t *testing.T) {
	for _, policies := range [][2]string{{"delete", "compact"}, {"delete", "compact,delete"}, {"", "compact"}} {
		simulate(t, func(w *world) {
			w.opts.Quiet = true
			w.ledger(policies[0], policies[1])
			w.runAfter(30*day, uncompacted)
			w.disk = w.disk.Crash(rand.New(rand.NewPCG(1, 0)))
			w.topics["a"].config["cleanup.policy"] = "delete,compact"
			w.runAfter(6*day, uncompacted)
			w.checkPending(1)
			w.runAfter(day, compactedCopy)
			w.checkPending(0)
			w.checkLogged("has become compacted", 2)
		})
	}
}

// TestCompactionUndone: an undo counts even if the mirror learns of it late, and the next mistake waits anew.
func TestCompactionUndone(t *testing.T) {
	simulate(t, func(w *world) {
		w.ledger("delete", "compact")
		w.runAfter(0, uncompacted)
		a := w.topics["a"]
		a.config["cleanup.policy"] = "delete"
		a.configErr = cluster.ErrDenied
		w.opts.AllowMissingSettings = true
		w.runAfter(8*day, uncompacted)
		a.configErr = nil
		w.runAfter(0, uncompacted)
		w.checkPending(0)
		a.config["cleanup.policy"] = "compact"
		w.runAfter(0, uncompacted)
		w.opts.CompactNow = []string{"b"}
		w.runAfter(0, uncompacted)
		w.opts.CompactNow = []string{"a"}
		w.runAfter(0, compactedCopy)
	})
}

// archive makes an archive with the only copy of a record, and of a deleted topic. Both are 20 days old.
func (w *world) archive(keep layout.Keep) {
	w.keep = &keep
	l := w.create("a")
	w.produce(l, "old")
	w.produce(w.create("deleted"), "x")
	w.must(w.once())
	delete(w.topics, "deleted")
	w.must(w.once())
	l.start = 1
	w.runAfter(20*day, "0:old")
}

// TestShorterKeepWaits: the wait goes on with the same flag, and without it.
func TestShorterKeepWaits(t *testing.T) {
	for before, after := range map[layout.Keep]layout.Keep{layout.KeepForever: layout.Keep(day), layout.Keep(90 * day): layout.KeepCluster} {
		simulate(t, func(w *world) {
			w.archive(before)
			w.keep = &after
			w.runAfter(0, "0:old")
			w.runAfter(3*day, "0:old")
			w.keep = nil
			w.runAfter(3*day, "0:old")
			w.aside(1)
			w.checkPending(1)
			w.runAfter(day, "")
			w.aside(0)
			w.checkPending(0)
			w.checkLogged("--keep is shorter", 3)
		})
	}
}

// TestKeepChangedAgain: another value waits for the whole time, and the old one undoes the change until it has applied.
func TestKeepChangedAgain(t *testing.T) {
	simulate(t, func(w *world) {
		w.archive(layout.Keep(90 * day))
		for _, keep := range []time.Duration{6 * time.Minute, time.Hour, time.Hour, 90 * day} {
			w.keep = new(layout.Keep(keep))
			w.runAfter(6*day, "0:old")
		}
		w.checkPending(0)
	})
}

// TestChangesApplyWhileRunning: both changes apply without a restart, and at once with --set-aside 0.
func TestChangesApplyWhileRunning(t *testing.T) {
	for delay, meanwhile := range map[time.Duration]string{0: compactedCopy, 2 * time.Minute: uncompacted} {
		simulate(t, func(w *world) {
			w.choose(delay)
			w.keep = new(layout.KeepForever)
			w.ledger("delete", "delete")
			w.keep = new(layout.KeepCluster)
			w.start()
			w.pass(time.Second)
			w.do(func() { w.topics["a"].config["cleanup.policy"] = "compact" })
			w.checkRecords(dir, "a-0", meanwhile)
			w.pass(delay)
			w.checkRecords(dir, "a-0", compactedCopy)
			w.checkPending(0)
		})
	}
}

// TestChangesWaitInBucket: the states carry the wait from run to run.
func TestChangesWaitInBucket(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.keep = new(layout.KeepForever)
		w.produce(w.create("a", "segment.bytes", "100"), "k=1 k=2 k=3")
		w.must(w.once())
		w.keep = new(layout.KeepCluster)
		w.topics["a"].config["cleanup.policy"] = "compact"
		for _, want := range []int{2, 2, 0} {
			w.must(w.once())
			w.readNewest(func(s *state) {
				if len(s.status.Pending) != want {
					w.t.Errorf("pending: %v, want %d", s.status.Pending, want)
				}
			})
			w.pass(4 * day)
		}
	})
}

// TestPurgeWithEmptyPolicy: such a topic keeps its records for ever, so a deletion is early at any age.
func TestPurgeWithEmptyPolicy(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		l := w.create("a", "cleanup.policy", "")
		w.produce(l, "1 2")
		w.must(w.once())
		w.pass(30 * day)
		l.start = 2
		w.must(w.once())
		w.readNewest(func(s *state) {
			if s.status.SetAsideOffsets != 2 {
				w.t.Errorf("%d offsets were set aside, want 2", s.status.SetAsideOffsets)
			}
		})
	})
}
