package mirror

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// createByName creates or replaces the topic t of a cluster without topic IDs. Its log starts at an offset.
func (w *world) createByName(words string, start int64, config ...string) (l *fakeLog) {
	w.do(func() {
		l = w.create("t", config...)
		w.topics["t"].id, l.start = "", start
		w.produce(l, words)
	})
	return l
}

// TestReplacedByName replaces a log between two runs, or between two fetches so that the mirror gets no error. The old copy must
// stay whole, whatever the new topic's settings are, and also after that has deleted what could be compared.
func TestReplacedByName(t *testing.T) {
	old := strings.Repeat("k=a ", 20)
	for name, tt := range map[string]struct {
		records int
		start   int64
	}{"longer": {25, 0}, "as long": {20, 15}, "shorter": {5, 0}} {
		for _, running := range []bool{true, false} {
			t.Run(fmt.Sprint(name, running), func(t *testing.T) {
				simulate(t, func(w *world) {
					w.createByName(old, 0)
					if w.start(); !running {
						w.pass(time.Minute)
						w.must(w.stop())
					}
					w.pass(time.Minute)
					l := w.createByName(strings.Repeat("k=b ", tt.records), tt.start, "cleanup.policy", "compact")
					if running {
						w.must(w.stop())
					}
					for range 2 {
						if err := w.once(); !errors.Is(err, partition.ErrOtherHistory) {
							t.Errorf("got %v", err)
						}
						w.do(func() {
							w.produce(l, old)
							l.start = l.end - 1
						})
					}
					var want []string
					for offset := range 20 {
						want = append(want, fmt.Sprint(offset, ":a"))
					}
					w.checkRecords(dir, "t-0", strings.Join(want, " "))
				})
			})
		}
	}
}

// TestRetentionAndCompactionByName checks that a copy still follows the settings and the log start of its own topic.
func TestRetentionAndCompactionByName(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.createByName("a=1 b=1 "+strings.Repeat("c=1 ", 30), 0)
		w.choose(0)
		w.start()
		w.pass(time.Minute)
		w.do(func() { l.start = 1 })
		w.do(func() { w.topics["t"].config["cleanup.policy"] = "compact" })
		w.must(w.stop())
		w.read(dir, "t-0", func(p *logstore.Partition) {
			var offsets []int64
			for r, err := range p.Records(1) {
				w.must(err)
				offsets = append(offsets, r.Offset)
			}
			if p.LogStartOffset() != 1 || len(offsets) > 15 || offsets[0] != 1 {
				t.Errorf("the copy starts at %d, and has the offsets %v", p.LogStartOffset(), offsets)
			}
		})
	})
}

// TestFollowsByName has what needs no person: a clean election, and a deletion that the mirror sees.
func TestFollowsByName(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.createByName("a b", 0)
		w.start()
		w.pass(time.Minute)
		w.do(func() {
			l.elect(0)
			w.produce(l, "c")
		})
		w.pass(time.Minute)
		w.do(func() { delete(w.topics, "t") })
		w.pass(time.Minute)
		w.createByName("x", 0)
		w.pass(time.Minute)
		w.must(w.stop())
		w.checkRecords(w.aside(1)[0], "t-0", "0:a 1:b 2:c")
		w.checkRecords(dir, "t-0", "0:x")
	})
}
