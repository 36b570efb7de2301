package remote

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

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
	var local errgroup.Group
	askLocal := func() (err error) {
		d.localStart, _, err = p.s.client.ListOffset(ctx, r, cluster.EarliestLocal)
		return err
	}
	local.Go(askLocal)
	bytes, err := p.s.client.LogSize(ctx, r)
	localErr := local.Wait()
	if d.bytes = bytes; err == nil && localErr == nil && d.isPartial() { // segments may have left the disk meanwhile
		localErr = askLocal()
	}
	switch {
	case cluster.LacksACL(err), errors.Is(err, cluster.ErrUnsupported):
		d.denied, d.localStart = true, 0
	case err != nil:
		return diskSize{}
	case localErr != nil:
		d.localStart = log.end // any part may be missing
		return d
	}
	p.update(r, func(l *logState) { l.disk = d })
	return d
}
