package timelimit

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var task Task
		var runs atomic.Int32
		run := func() {
			runs.Add(1)
			<-time.After(10 * time.Second)
		}
		begun := time.Now()
		for _, step := range []struct {
			name            string
			maxAge, maxWait time.Duration
			ended           bool
			runs            int32
			seconds         float64
		}{
			{"gives up on a slow run", 0, time.Second, false, 1, 1},
			{"maxWait counts from the start of the run", time.Minute, time.Second, false, 1, 1},
			{"shares the run", time.Minute, 0, true, 1, 10},
			{"takes a recent result", time.Minute, 0, true, 1, 10},
			{"runs again after maxAge", time.Second, time.Second, false, 2, 11},
			{"doesn't take a run that has begun too early", 0, 0, true, 3, 30},
		} {
			ended := task.Await(t.Context(), step.maxAge, step.maxWait, run)
			if synctest.Wait(); ended != step.ended || runs.Load() != step.runs || time.Since(begun).Seconds() != step.seconds {
				t.Errorf("%s: %v after %d runs and %v", step.name, ended, runs.Load(), time.Since(begun))
			}
		}
	})
}
