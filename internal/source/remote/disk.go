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

// perOffset returns the average size of an offset in bytes, or 0 if it is unknown.
func (d diskSize) perOffset() float64 {
	if d.isPartial() || d.end <= d.start {
		return 0
	}
	return float64(d.bytes) / float64(d.end-d.start)
}

// holdsFor reports whether the size is still good enough for an estimate. A busy log has grown whenever it is asked.
func (d diskSize) holdsFor(log *logState) bool {
	const busyAge, busyShare = 10 * time.Second, 64
	age := time.Since(d.asked)
	hasGrownLittle := log.end == d.end || age < busyAge && log.end-d.end <= (d.end-d.start)/busyShare
	return age < time.Minute && (d.denied || d.start == log.start && hasGrownLittle)
}

// diskSize returns the size of the log on the leader's disk.
func (p *Partition) diskSize(ctx context.Context) diskSize {
	log := p.state()
	if log.disk.holdsFor(&log) {
		return log.disk
	}
	r, err := p.replica()
	if err != nil {
		return diskSize{}
	}
	if p.s.deniedSizes.get(r.Broker.Address) != nil {
		return diskSize{denied: true}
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
