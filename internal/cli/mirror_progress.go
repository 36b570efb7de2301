package cli

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/backup/mirror"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
)

// showMirror calls run, and shows the progress of a mirror until it has caught up. A single run has done that only
// when it has ended, with everything on disk.
func showMirror(out *progressLine, m *mirror.Mirror, once bool, run func() error) error {
	started := time.Now()
	var speed speedometer
	stop := out.redraw(func() {
		s := m.Summary()
		rate := speed.rate(time.Now(), s.CopiedBytes)
		if s.Bucket != nil {
			rate = committedRate(s, started)
		}
		out.show(progressText(s, rate))
	})
	ended := make(chan error, 1)
	go func() { ended <- run() }()
	var caughtUp <-chan struct{}
	if !once {
		caughtUp = m.CaughtUp()
	}
	select {
	case <-caughtUp:
		stop()
		printLine(out, "%s; following the cluster", caughtUpText(m, started))
		return <-ended
	case err := <-ended:
		stop()
		if once && err == nil {
			printLine(out, "%s", caughtUpText(m, started))
			printIfNothingCopied(out, m)
		}
		return err
	}
}

func printIfNothingCopied(out *progressLine, m *mirror.Mirror) {
	if m.Summary().CopiedBytes == 0 {
		printLine(out, "klogfs: there were no new records to copy")
	}
}

// mirrorResult is the line of mirror --once --json. Its fields mean the same as in status.json.
type mirrorResult struct {
	ClusterID           string    `json:"clusterId"`
	Partitions          int       `json:"partitions"`
	UpToDate            time.Time `json:"upToDate,omitzero"`
	CopiedBytes         int64     `json:"copiedBytes"`
	MissedOffsets       int64     `json:"missedOffsets"`
	TruncatedOffsets    int64     `json:"truncatedOffsets"`
	SetAsideOffsets     int64     `json:"setAsideOffsets"`
	DeletedEarlyOffsets int64     `json:"deletedEarlyOffsets"`
}

func newMirrorResult(m *mirror.Mirror) mirrorResult {
	s := m.Summary()
	return mirrorResult{
		ClusterID:           s.ClusterID,
		Partitions:          m.Partitions(),
		UpToDate:            s.UpToDate,
		CopiedBytes:         s.CopiedBytes,
		MissedOffsets:       s.MissedOffsets,
		TruncatedOffsets:    s.TruncatedOffsets,
		SetAsideOffsets:     s.SetAsideOffsets,
		DeletedEarlyOffsets: s.DeletedEarlyOffsets,
	}
}

// committedRate returns the average speed of a mirror into a bucket, whose bytes count only with each commit. It returns 0
// if a problem has stopped these.
func committedRate(s status.Summary, started time.Time) float64 {
	if s.CopiedBytes == 0 || len(s.Problems) > 0 && time.Since(s.Bucket.LastCommit) > 10*time.Second {
		return 0
	}
	return float64(s.CopiedBytes) / max(s.Bucket.LastCommit.Sub(started), time.Millisecond).Seconds()
}

// progressText describes the progress. rate is in bytes per second.
func progressText(now status.Summary, rate float64) string {
	total := now.CopiedBytes + now.Bytes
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
		usertext.Count(m.Partitions(), "partition", "partitions"), humanize.Bytes(uint64(s.CopiedBytes)),
		time.Since(started).Round(10*time.Millisecond))
	if s.MissedOffsets > 0 {
		text += fmt.Sprintf("; missed %s that the cluster had deleted (see status.json)", usertext.Count(s.MissedOffsets, "offset", "offsets"))
	}
	if s.SetAsideOffsets > 0 {
		text += fmt.Sprintf("; set aside %s that the cluster had deleted early", usertext.Count(s.SetAsideOffsets, "offset", "offsets"))
	}
	if s.DeletedEarlyOffsets > 0 {
		text += fmt.Sprintf("; deleted %s that the cluster had deleted early (see --set-aside)",
			usertext.Count(s.DeletedEarlyOffsets, "offset", "offsets"))
	}
	return text
}
