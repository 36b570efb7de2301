package mirror

import (
	"math"
	"strings"
	"testing"
)

// TestLargeSegmentsAreLinked: a purge needs no room.
func TestLargeSegmentsAreLinked(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		l := w.create("a", "segment.bytes", "100000000")
		w.produce(l, strings.Repeat("x", 2<<20))
		w.catchUp()
		w.free.Store(3 << 19)
		l.start = 1
		w.catchUp()
		w.free.Store(math.MaxInt64)
		w.produce(l, "y")
		w.catchUp()
		l.start = 2
		w.catchUp()
		w.checkRecords(w.early(), "a-0", "0:"+strings.Repeat("x", 2<<20)+" 1:y")
	})
}

// TestLargePurges: the mirror goes on, whether or not the leader has overtaken it, and whatever has made its segments.
func TestLargePurges(t *testing.T) {
	large := strings.Repeat("x", 2<<20)
	for name, c := range map[string]struct {
		prepare func(*world, *fakeLog)
		want    string
	}{
		"caught up": {func(*world, *fakeLog) {}, "2:new"},
		"overtaken": {func(w *world, l *fakeLog) { w.produce(l, "unseen") }, "3:new"},
		"a shorter retention": {func(w *world, _ *fakeLog) {
			w.topics["a"].config["retention.ms"] = "1"
			w.catchUp()
		}, "2:new"},
		"truncated": {func(w *world, l *fakeLog) {
			w.produce(l, "lost")
			w.catchUp()
			l.elect(1)
			w.catchUp()
		}, "2:new"},
	} {
		t.Run(name, func(t *testing.T) {
			simulateBothWays(t, func(w *world) {
				l := w.create("a", "segment.bytes", "3000000")
				w.produce(l, large+" "+large)
				w.catchUp()
				c.prepare(w, l)
				l.start = l.end
				w.catchUp()
				w.produce(l, "new")
				w.catchUp()
				w.checkRecords(dir, "a-0", c.want)
				dirs := w.listed()
				w.checkRecords(dirs[len(dirs)-1], "a-0", "0:"+large+" 1:"+large)
			})
		})
	}
}

// TestLargePurgeAfterTail: the first purge ends within the first batch of a large segment, and the second takes all of it.
func TestLargePurgeAfterTail(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		large := strings.Repeat("y", 2<<20)
		l := w.create("a", "segment.bytes", "100000000")
		w.produce(l, "w,x "+large)
		w.catchUp()
		for _, l.start = range []int64{1, 3} {
			w.catchUp()
		}
		w.checkRecords(w.early(), "a-0", "0:w 1:x 2:"+large)
	})
}
