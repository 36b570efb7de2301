package mirror

import (
	"testing"

	"klogfs/internal/kafka/cluster"
)

// Offsets that were gone before the mirror first had to copy their partition aren't missed.
func TestInitialOffsets(t *testing.T) {
	for name, tt := range map[string]struct {
		// before is called before b has records.
		before func(*world)
		missed int
	}{
		"the first run has failed": {func(w *world) {
			b := w.create("b")
			b.err = cluster.ErrDenied
			w.failOnce()
			b.err = nil
		}, 0},
		"not selected": {func(w *world) {
			w.create("b")
			w.opts.Topics.Exclude = []string{"b"}
			w.must(w.once())
			w.opts.Topics.Exclude = nil
		}, 0},
		"a new topic": {func(w *world) {
			w.must(w.once())
			w.create("b")
		}, 1},
		"copied by a run that has failed": {func(w *world) {
			w.create("b")
			w.create("c").err = cluster.ErrDenied
			w.failOnce()
			delete(w.topics, "c")
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.create("a")
				tt.before(w)
				b := w.topics["b"].logs[0]
				w.produce(b, "1 2 3")
				b.start = 2
				w.must(w.once())
				w.checkRecords(dir, "b-0", "2:3")
				w.log.CheckCounts(w.t, map[string]int{"before they were copied": tt.missed})
			})
		})
	}
}
