package cli

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/mirror"
	"klogfs/internal/mirror/status"
)

// showMirror calls run, and shows the progress of a mirror until it has caught up. A single run has done that only
// when it has ended, with everything on disk.
func showMirror(out *progressLine, m *mirror.Mirror, once bool, run func() error) error {
	started, ended := time.Now(), make(chan error, 1)
	go func() { ended <- run() }()
	var tick <-chan time.Time
	if out.terminal != nil {
		tick = time.Tick(250 * time.Millisecond)
	}
	var caughtUp <-chan struct{}
	if !once {
		caughtUp = m.CaughtUp()
	}
	recent := []status.Summary{m.Summary()}
	for {
		select {
		case <-tick:
			const window = 20 // ticks
			recent = append(recent[max(len(recent)-window, 0):], m.Summary())
			out.show(progressText(recent[0], recent[len(recent)-1]))
		case <-caughtUp:
			tick, caughtUp = nil, nil
			fmt.Fprintf(out, "%s; following the cluster\n", caughtUpText(m, started))
		case err := <-ended:
			last := ""
			if once && err == nil {
				last = caughtUpText(m, started) + "\n"
			}
			fmt.Fprint(out, last)
			return err
		}
	}
}

// progressText describes the progress, with the rate since an earlier status.
func progressText(earlier, now status.Summary) string {
	total := now.CopiedBytes + now.Bytes
	rate := float64(now.CopiedBytes-earlier.CopiedBytes) / max(now.Updated.Sub(earlier.Updated), time.Millisecond).Seconds()
	text := transferText(now.CopiedBytes, total, rate)
	switch {
	case rate > 0:
	case len(now.Problems) > 0:
		return text + "  " + now.Problems[0]
	case total == 0:
		return "preparing the partitions"
	}
	return text
}

func caughtUpText(m *mirror.Mirror, started time.Time) string {
	s := m.Summary()
	text := fmt.Sprintf("klogfs: caught up with %s, copied %s in %v",
		plural(m.Partitions(), "partition", "partitions"), humanize.Bytes(uint64(s.CopiedBytes)), time.Since(started).Round(10*time.Millisecond))
	if s.MissedOffsets > 0 {
		text += fmt.Sprintf("; missed %s that the cluster had deleted (see status.json)", plural(int(s.MissedOffsets), "offset", "offsets"))
	}
	return text
}
