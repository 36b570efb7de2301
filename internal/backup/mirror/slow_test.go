package mirror

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// createTiered creates a topic whose records are in tiered storage, which may be too slow for any fetch.
func (w *world) createTiered(name string, partitions int, mute bool) []*fakeLog {
	logs := w.createWide(name, partitions)
	for _, l := range logs {
		l.leader.ID = 0
		w.produce(l, "x y")
		l.localStart = l.end
		l.mute = mute
	}
	return logs
}

// TestSlowPartitionsHoldUpNoOther also holds if the broker doesn't tell which partitions are tiered.
func TestSlowPartitionsHoldUpNoOther(t *testing.T) {
	for partitions, hidesTiers := range map[int]bool{1: true, 20: false} {
		simulate(t, func(w *world) {
			w.hidesTiers = hidesTiers
			slow := w.createTiered("history", partitions, true)
			w.createTiered("intact", 1, false)
			live := w.create("live")
			w.produce(live, "a")
			w.start()
			w.pass(time.Minute)
			w.change(func() { w.produce(live, "b") })
			w.pass(10 * time.Millisecond)
			w.checkRecords(dir, "live-0", "0:a 1:b")
			w.checkRecords(dir, "intact-0", "0:x 1:y")
			s := w.m.Status()
			if len(s.Problems) != 1 || !strings.HasPrefix(s.Problems[0], "history-0 from offset 0") || s.Partitions["live-0"].Error != "" {
				w.t.Errorf("got the problems %q", s.Problems)
			}
			w.do(func() {
				for _, l := range slow {
					l.mute = false
				}
			})
			w.checkRecords(dir, "history-0", "0:x 1:y")
			if s := w.m.Status(); len(s.Problems) > 0 || !s.CaughtUp {
				w.t.Errorf("after the tier has answered: %+v", s.Summary)
			}
		})
	}
}

func TestSingleRunCopiesAllButSlowPartitions(t *testing.T) {
	simulate(t, func(w *world) {
		w.createTiered("history", 20, true)
		w.produce(w.create("live"), "a")
		w.opts.Timeout = 3 * time.Second
		if err := w.once(); !strings.Contains(fmt.Sprint(err), "history-0 from offset 0 and 19 more") {
			w.t.Errorf("got %v", err)
		}
		w.checkRecords(dir, "live-0", "0:a")
	})
}

func TestRateAndQuotaAreNoStall(t *testing.T) {
	simulate(t, func(w *world) {
		w.fillsFetches = true
		for _, l := range w.createWide("a", 9) {
			w.produce(l, "a b c d")
		}
		w.opts.Rate = 3
		w.start()
		for i := range 8 {
			w.do(func() { w.throttled = i == 5 })
		}
		w.log.CheckCounts(w.t, map[string]int{"send no records": 0})
	})
}

func TestSlowPartitionHoldsUpNoState(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.createTiered("history", 2, true)
		live := w.create("live")
		w.start()
		w.do(func() {})
		w.do(func() { w.produce(live, "a") })
		w.readNewest(func(s *state) {
			if s.status.Partitions["live-0"].LogEndOffset != 1 || len(s.status.Problems) != 1 {
				w.t.Errorf("got %+v", s.status)
			}
		})
	})
}
