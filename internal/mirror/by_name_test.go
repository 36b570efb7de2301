package mirror

import (
	"errors"
	"testing"
	"time"

	"klogfs/logstore/partition"
)

// createByName creates or replaces the topic t of a cluster without topic IDs.
func (w *world) createByName(words string) (l *fakeLog) {
	w.do(func() {
		l = w.create("t")
		w.topics["t"].id = ""
		w.produce(l, words)
	})
	return l
}

// TestReplacedByName replaces a log between two fetches, so that the mirror gets no error.
func TestReplacedByName(t *testing.T) {
	for name, words := range map[string]string{"longer": "v w x y z", "as long": "x y z", "shorter": "z"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				l := w.createByName("a b")
				w.start()
				w.pass(time.Minute)
				w.do(func() { w.produce(l, "c") })
				w.pass(time.Minute)
				l = w.createByName(words)
				w.do(func() { w.produce(l, "m n o") })
				w.must(w.stop())
				if err := w.once(); !errors.Is(err, partition.ErrOtherHistory) {
					t.Errorf("got %v", err)
				}
				w.checkRecords(dir, "t-0", "0:a 1:b 2:c")
			})
		})
	}
}

// TestFollowsByName has what needs no person: a clean election, and a deletion that the mirror sees.
func TestFollowsByName(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.createByName("a b")
		w.start()
		w.pass(time.Minute)
		w.do(func() {
			l.elect(0)
			w.produce(l, "c")
		})
		w.pass(time.Minute)
		w.do(func() { delete(w.topics, "t") })
		w.pass(time.Minute)
		w.createByName("x")
		w.pass(time.Minute)
		w.must(w.stop())
		w.checkRecords(w.aside(1)[0], "t-0", "0:a 1:b 2:c")
		w.checkRecords(dir, "t-0", "0:x")
	})
}
