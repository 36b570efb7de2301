package mirror

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A mirror whose clock leaves the service's, even between two commits, says so and changes nothing more. The next run goes on.
func TestClockLeavesTheBucket(t *testing.T) {
	for _, jump := range []time.Duration{-1000 * time.Hour, 1000 * time.Hour} {
		simulateBucket(t, func(w *bucketWorld) {
			w.produce(w.create("t"), "a b")
			w.start()
			time.Sleep(time.Minute + 1234*time.Millisecond)
			before := w.states()
			w.objects.Advance(jump)
			time.Sleep(time.Second)
			w.objects.Advance(-jump)
			err := w.stop()
			if err == nil || !strings.Contains(err.Error(), "the clock of this machine") || !slices.Equal(before, w.states()) {
				t.Errorf("got %v, and the states %v after %v", err, w.states(), before)
			}
			w.must(w.once())
			w.checkComplete()
		})
	}
}
