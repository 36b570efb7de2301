package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/partition"
)

const (
	// progressDelay spares a quick command its progress.
	progressDelay  = time.Second
	redrawInterval = 200 * time.Millisecond
	// logInterval is the time between two lines of progress in a file or pipe.
	logInterval = 5 * time.Second
)

// repeat calls f after a delay, and then after each interval. When stop returns, the last call has ended.
func repeat(delay, interval time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var loop sync.WaitGroup
	loop.Go(func() {
		for wait := delay; timelimit.Sleep(ctx, wait) == nil; wait = interval {
			f()
		}
	})
	return func() {
		cancel()
		loop.Wait()
	}
}

// redraw calls draw again and again if the line is on a terminal. stop erases the line.
func (l *progressLine) redraw(draw func()) (stop func()) {
	if l.terminal == nil {
		return func() {}
	}
	stopDrawing := repeat(progressDelay, redrawInterval, draw)
	return func() {
		stopDrawing()
		l.erase()
	}
}

// showStep shows how many bytes a step has done, on a terminal. The step calls progress, and then end.
func (l *progressLine) showStep(step string) (progress func(done, total int64), end func()) {
	var t transfer
	return t.set, l.redraw(func() { l.show(step + " " + t.String()) })
}

// showOrLogStep is showStep for a step that can take days. Without a terminal, it prints a line now and then.
func (l *progressLine) showOrLogStep(step string) (progress func(done, total int64), end func()) {
	if l.terminal != nil {
		return l.showStep(step)
	}
	var t transfer
	return t.set, repeat(logInterval, logInterval, func() { fmt.Fprintln(l, "klogfs:", step, t.String()) })
}

// pollStep is showStep for a step that must be asked. current returns nil while the progress is unknown.
func (l *progressLine) pollStep(step string, current func() *partition.Progress) (end func()) {
	var t transfer
	return l.redraw(func() {
		p := current()
		if p != nil && p.Total > 0 {
			t.set(p.Bytes, p.Total)
			l.show(step + " " + t.String())
		}
	})
}

// transfer is the progress of a step in bytes. It is safe for concurrent use.
type transfer struct {
	mu          sync.Mutex
	done, total int64
	speed       speedometer
}

func (t *transfer) set(done, total int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done = done
	t.total = max(total, done)
	if len(t.speed) == 0 { // what earlier runs have done says nothing about the rate
		t.speed.rate(time.Now(), done)
	}
}

// String describes the progress, with the rate since some calls ago.
func (t *transfer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.total == 0 {
		return "begins"
	}
	return transferText(t.done, t.total, t.speed.rate(time.Now(), t.done))
}

// A speedometer has the last readings of a number of bytes.
type speedometer []reading

type reading struct {
	at    time.Time
	bytes int64
}

// rate adds a reading, and returns the bytes per second since the oldest one.
func (s *speedometer) rate(at time.Time, bytes int64) float64 {
	const window = 25
	kept := (*s)[max(len(*s)-window, 0):]
	*s = append(kept, reading{at, bytes})
	oldest := (*s)[0]
	return float64(bytes-oldest.bytes) / max(at.Sub(oldest.at), time.Millisecond).Seconds()
}

// transferText describes how far a transfer has got, with the time left if it moves.
func transferText(done, total int64, rate float64) string {
	text := fmt.Sprintf("%3d%%  %s of about %s", 100*done/max(total, 1), humanize.Bytes(uint64(done)), humanize.Bytes(uint64(total)))
	if rate <= 0 {
		return text
	}
	return fmt.Sprintf("%s  %s/s  %v left", text, humanize.Bytes(uint64(rate)), time.Duration(float64(total-done)/rate+0.5)*time.Second)
}
