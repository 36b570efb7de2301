package cluster

import (
	"testing"
	"time"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// TestPollOfShorterLog: a log may become shorter without a new leader epoch, as when a cluster without topic IDs creates a
// topic again. Polls at its new end must wait in the broker again.
func TestPollOfShorterLog(t *testing.T) {
	logs := newTestLogs()
	logs.batches[0] = [][]byte{testBatch(0, 0, 20)}
	b := startTestBroker(t, logs.handle)
	c := b.dial(login.Config{})
	if f, err := c.Poll(t.Context(), b.replica(0), 0, 1000, time.Minute); err != nil || f.End != 1 {
		t.Fatalf("got %+v and %v, want a batch", f, err)
	}
	logs.locked(func() { clear(logs.batches) })
	for range 2 { // the first one finds out
		if _, err := c.Poll(t.Context(), b.replica(0), 0, 1000, joinTime); err != nil {
			t.Fatal(err)
		}
	}
	fixture.Eventually(t, func() (hasWaited bool) {
		logs.locked(func() { hasWaited = logs.mostPolls > 0 })
		return hasWaited
	})
}
