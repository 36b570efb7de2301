package remote

import (
	"context"
	"errors"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
)

// diskSize is the size of a log on its leader's disk.
type diskSize struct {
	// bytes is 0 if the leader doesn't tell it.
	bytes int64
	// asked is when the leader was asked. Then the log had the offsets from start up to end, and the disk those from
	// localStart on.
	asked                  time.Time
	start, localStart, end int64
	denied                 bool
}

// isPartial reports whether the log also has records that are only in tiered storage. No request tells their size.
func (d diskSize) isPartial() bool { return d.localStart > d.start }

// diskSize returns the size of the log on the leader's disk.
func (p *Partition) diskSize(ctx context.Context) diskSize {
	log := p.state()
	if d := log.disk; time.Since(d.asked) < time.Minute && (d.denied || d.start == log.start && d.end == log.end) {
		return d
	}
	r, err := p.replica()
	if err != nil {
		return diskSize{}
	}
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(time.Second))
	defer cancel()
	d := diskSize{asked: time.Now(), start: log.start, end: log.end}
	switch d.bytes, err = p.s.client.LogSize(ctx, r); { // first, because segments may leave the disk meanwhile
	case cluster.LacksACL(err), errors.Is(err, cluster.ErrUnsupported):
		d.denied = true
	case err != nil:
		return diskSize{}
	default:
		if d.localStart, _, err = p.s.client.ListOffset(ctx, r, cluster.EarliestLocal); err != nil {
			d.localStart = log.end // any part may be missing
			return d
		}
	}
	p.update(r, func(l *logState) { l.disk = d })
	return d
}
