package mirror

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/txn"
)

// checkCommitted compares the offsets that a reader of committed records gets from a-0 of some directories.
func (w *world) checkCommitted(want []int64, dirs ...string) {
	w.t.Helper()
	var got []int64
	for _, dir := range dirs {
		w.checkClean(dir)
		s, err := logstore.Open([]string{dir}, logstore.Options{Disk: w.disk, ByHand: true, Isolation: txn.ReadCommitted})
		w.must(err)
		for r, err := range teststore.Partition(w.t, s, "a-0").Records(0) {
			w.must(err)
			got = append(got, r.Offset)
		}
		w.must(s.Close())
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the committed offsets are %v, want %v", got, want)
	}
}

// TestMarkerAfterPurge: the transactions are still open when their records are deleted.
func TestMarkerAfterPurge(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		l := w.create("a")
		w.begin(l, 1)
		w.begin(l, 2)
		w.catchUp()
		l.start = 4
		w.catchUp()
		w.checkCommitted(nil, w.early())
		w.end(l, 1, batch.ControlAbort)
		w.begin(l, 1)
		w.end(l, 1, batch.ControlCommit)
		w.catchUp()
		w.end(l, 2, batch.ControlCommit)
		w.catchUp()
		w.checkCommitted([]int64{2, 3}, w.early())
	})
}

// TestMarkerWasMissed: the commit of the producer's next transaction doesn't bring back the aborted one.
func TestMarkerWasMissed(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "x")
		w.begin(l, 1)
		w.catchUp()
		w.end(l, 1, batch.ControlAbort)
		l.start = l.end
		w.begin(l, 1)
		w.end(l, 1, batch.ControlCommit)
		w.catchUp()
		w.checkCommitted([]int64{0}, w.early())
		l.start = l.end
		w.catchUp()
		w.checkCommitted([]int64{0, 4, 5}, w.aside(2)...)
	})
}

// TestRandomPurges: purges end anywhere, also within batches and transactions, and retention deletes some offsets between
// them. The directory has exactly the committed records that were purged.
func TestRandomPurges(t *testing.T) {
	for seed := range uint64(fixture.Size(4, 30)) {
		rng := rand.New(rand.NewPCG(seed, fixture.Seed()))
		simulateBothWays(t, func(w *world) {
			m := purgeModel{world: w, l: w.create("a", "retention.ms", tenMinutesMs), open: map[int64][]int64{}, purged: map[int64]bool{}}
			w.choose(100 * day)
			for range 12 {
				for range rng.IntN(8) {
					m.write(rng)
				}
				w.catchUp()
				m.delete(rng)
				w.catchUp()
			}
			for producer := range m.open {
				m.finish(producer, batch.ControlCommit)
			}
			w.catchUp()
			slices.Sort(m.committed)
			if want := slices.DeleteFunc(m.committed, func(offset int64) bool { return !m.purged[offset] }); len(want) > 0 {
				w.checkCommitted(want, w.early())
			}
		})
	}
}

type purgeModel struct {
	*world
	l *fakeLog
	// open has the offsets of each producer's transaction.
	open      map[int64][]int64
	committed []int64
	purged    map[int64]bool
}

func (m *purgeModel) write(rng *rand.Rand) {
	producer := rng.Int64N(3)
	next := m.l.end
	switch choice := rng.IntN(5); {
	case choice == 0:
		m.produce(m.l, "x,y,z")
		m.committed = append(m.committed, next, next+1, next+2)
	case choice <= 2 || m.open[producer] == nil:
		m.begin(m.l, producer)
		m.open[producer] = append(m.open[producer], next, next+1)
	case choice == 3:
		m.finish(producer, batch.ControlCommit)
	default:
		m.finish(producer, batch.ControlAbort)
	}
}

func (m *purgeModel) finish(producer int64, kind batch.ControlType) {
	m.end(m.l, producer, kind)
	if kind == batch.ControlCommit {
		m.committed = append(m.committed, m.open[producer]...)
	}
	delete(m.open, producer)
}

func (m *purgeModel) delete(rng *rand.Rand) {
	if rng.IntN(5) == 0 {
		m.pass(11 * time.Minute)
		m.l.start = m.l.end
		return
	}
	to := m.l.start + rng.Int64N(m.l.end-m.l.start+1)
	for ; m.l.start < to; m.l.start++ {
		m.purged[m.l.start] = true
	}
}

// TestCrashWhilePurgeIsSetAside: each record is set aside once, in the first purge and in those that replace a tail. The cluster
// may be lost, so the directory must be readable before the mirror runs again.
func TestCrashWhilePurgeIsSetAside(t *testing.T) {
	for name, c := range map[string]struct {
		earlier int64
		value   string
	}{
		"the first purge":       {0, "x"},
		"a later purge":         {1, "x"},
		"a purge of two drafts": {1, strings.Repeat("x", 300<<10)},
	} {
		t.Run(name, func(t *testing.T) {
			crashAtEachStep(t, func(w *world, crash func()) {
				l := w.create("a")
				w.begin(l, 1)
				w.begin(l, 2)
				w.produce(l, c.value+" u,y,z")
				w.end(l, 1, batch.ControlCommit)
				w.end(l, 2, batch.ControlAbort)
				w.must(w.once())
				l.start = c.earlier
				w.must(w.once())
				l.start = 7
				crash()
				for _, path := range w.listed() {
					w.checkUndamaged(path)
				}
				w.must(w.once())
				w.checkCommitted([]int64{0, 1, 4, 5, 6}, w.listed()...)
				w.checkRecords(dir, "a-0", "7:z")
			})
		})
	}
}

func (w *world) checkUndamaged(path string) {
	w.t.Helper()
	_, err := check.Run(w.t.Context(), []string{path}, check.Options{Disk: w.disk, Found: func(f check.Finding) {
		if f.Damage {
			w.t.Errorf("%s: %s", f.Path(), f.Problem)
		}
	}})
	w.must(err)
}
