package remote

import (
	"testing"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// TestWaitsWhileDown checks that a status and a listing don't wait for the timeout of a cluster that is down.
func TestWaitsWhileDown(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.fill(1, 10)
		p := c.open(t, source.Options{})
		checkEnd(t, p, 10)
		c.change(func() { c.down = true })
		timelimit.Sleep(t.Context(), time.Minute)

		begun := time.Now()
		if st := p.Status(t.Context()); st.Offline == "" || time.Since(begun) != statusPatience {
			t.Errorf("after %v, the status is %+v", time.Since(begun), st)
		}
		begun = time.Now()
		if topics := p.s.topics(t.Context()); len(topics) != 1 || time.Since(begun) > listPatience {
			t.Errorf("after %v, there are %d topics", time.Since(begun), len(topics))
		}
	})
}
