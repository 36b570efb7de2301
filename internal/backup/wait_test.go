package backup_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
)

// TestAwaitMirror lets a mirror write a status each second. The clock is simulated.
func TestAwaitMirror(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		wait backup.Wait
		// The mirror has this status, and is up to date from a time on.
		status   status.Summary
		catchUp  time.Duration
		upToDate bool
		waits    time.Duration
	}{
		"up to date":        {status: status.Summary{Running: true}, upToDate: true},
		"catches up":        {status: status.Summary{Running: true}, catchUp: 5 * time.Second, upToDate: true, waits: 5 * time.Second},
		"stays behind":      {status: status.Summary{Running: true}, catchUp: never, waits: time.Minute},
		"stopped":           {},
		"far behind":        {wait: backup.Wait{MostLag: time.Second}, status: lagging(2), catchUp: never},
		"a little behind":   {wait: backup.Wait{MostLag: 3 * time.Second}, status: lagging(2), catchUp: time.Second, upToDate: true, waits: time.Second},
		"problems":          {wait: backup.Wait{UnlessProblems: true}, status: troubled, catchUp: never},
		"problems that end": {status: troubled, catchUp: time.Second, upToDate: true, waits: time.Second},
		"only records":      {wait: backup.Wait{OnlyRecords: true}, status: troubled, catchUp: never, upToDate: true, waits: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			dir := openMirror(t).Dir()
			fixture.Synctest(t, func(t *testing.T) {
				begun := time.Now()
				write := func() {
					if time.Since(begun) >= c.catchUp {
						c.status.UpToDate = time.Now()
					}
					writeStatus(t, dir, c.status)
				}
				write()
				time.Sleep(time.Millisecond) // so that the wait never reads while the status is written
				defer everySecondSince(begun, write)()

				var shown []string
				c.wait.Until = begun
				c.wait.Waiting = func() func() {
					shown = append(shown, "begin")
					return func() { shown = append(shown, "end") }
				}
				last, upToDate, err := backup.Medium{}.AwaitMirror(t.Context(), dir, c.wait)
				waited := time.Since(begun).Truncate(time.Second)
				if last == nil || upToDate != c.upToDate || err != nil || waited != c.waits || (len(shown) == 2) != (c.waits > 0) {
					t.Errorf("got %+v, %t, %v after %v, and showed %q", last, upToDate, err, waited, shown)
				}
			})
		})
	}
}

var troubled = status.Summary{Running: true, Problems: []string{"no settings"}}

func lagging(seconds float64) status.Summary {
	return status.Summary{Running: true, Lag: status.Lag{Seconds: seconds}}
}

func everySecondSince(begun time.Time, f func()) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for next := begun.Add(time.Second); ; next = next.Add(time.Second) {
			select {
			case <-stopped:
				return
			case <-time.After(time.Until(next)):
				f()
			}
		}
	}()
	return func() { close(stopped) }
}

func TestAwaitMirrorEndsWithContext(t *testing.T) {
	dir := openMirror(t).Dir()
	writeStatus(t, dir, status.Summary{Running: true})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, upToDate, err := backup.Medium{}.AwaitMirror(ctx, dir, backup.Wait{Until: time.Now()})
	if upToDate || !errors.Is(err, context.Canceled) {
		t.Errorf("got %t, %v", upToDate, err)
	}
}
