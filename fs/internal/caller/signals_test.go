package caller

import (
	"os"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestWhenTerminated checks that only a signal that asks a process to end cancels its request to a cluster.
func TestWhenTerminated(t *testing.T) {
	interrupted := make(chan struct{})
	close(interrupted)
	running, stop := ID(os.Getpid()).WhenTerminated(interrupted)
	defer stop()
	for range 3 { // meanwhile the signals of this process are looked at, too
		ended, stop := ID(fixture.Terminated(t)).WhenTerminated(interrupted)
		<-ended
		stop()
	}
	select {
	case <-running:
		t.Error("the request of a process without a signal was canceled")
	default:
	}
}
