package partition

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// A reader of a bucket follows a log by its summaries. The bucket may show a newer state between any two calls. The
// functions here then return layout.ErrDeleted, and their callers begin again.

// deferred is the state of a log that is opened when it is first used, because listing its directory may cost a request.
type deferred struct {
	unopened atomic.Bool
	openOnce sync.Once
}

// openIfDeferred opens the log unless that was done.
func (p *Log) openIfDeferred() {
	if p.unopened.Load() {
		p.openOnce.Do(p.openDeferred)
	}
}

// openDeferred is like load. Nothing that it calls may call openIfDeferred.
func (p *Log) openDeferred() {
	defer p.unopened.Store(false)
	if p.deleted.Load() || p.Shared.Closed.Load() {
		return
	}
	err := p.loadFromBucket()
	for tried := 0; layout.IsGone(err) && tried < mostRetries; tried++ {
		err = p.loadFromBucket()
	}
	if err != nil {
		p.setOffline(fmt.Errorf("open %s: %w", p.Name(), err)) // Refresh tries again
		return
	}
	end := p.end.Load()
	if durable := p.Durable(); end < durable {
		p.Env.Log.Error("log ends below its recovery point, records are lost", slog.Int64("log-end-offset", end), slog.Int64("recovery-point", durable))
	}
}

func (p *Log) loadFromBucket() error {
	if err := p.refreshSummary(); err != nil {
		return err
	}
	infos, err := p.ListSegments()
	if err != nil {
		return err
	}
	if err := p.setSegments(p.openSegments(infos), nil); err != nil {
		return err
	}
	p.updateOffsets(p.Dir.Checkpoints().LogStarts[p.Env.TopicPartition])
	return nil
}

// refreshSummary sets source.summary, to nil if the log has none that matches its files.
func (p *Log) refreshSummary() error {
	src := &p.source
	file, err := p.readSummaryFile()
	if err != nil || src.summary != nil && bytes.Equal(file, src.summaryFile) {
		return err
	}
	src.summary = nil
	if len(file) == 0 {
		return nil
	}
	files, err := p.Env.Disk.List(p.Env.Dir)
	if err != nil {
		return layout.IgnoreMissing(err) // the store will notice when it lists the partitions
	}
	src.summary = matchingSummary(file, files)
	src.summaryFile = file
	if src.summary != nil {
		return nil
	}
	again, err := p.readSummaryFile()
	if err == nil && !bytes.Equal(again, file) {
		return layout.ErrDeleted
	}
	return err
}

// followedSummary returns the summary that the end of the log is from, if another process writes it. Else it returns nil.
func (p *Log) followedSummary() *inbucket.Summary {
	if segs := p.Segments(); len(segs) > 0 {
		return segs[len(segs)-1].Summary()
	}
	return nil
}

// changedGeneration reports whether source.summary doesn't continue the log as it is known.
func (p *Log) changedGeneration() bool {
	old, now := p.followedSummary(), p.source.summary
	if old == nil || now == nil {
		return old != now
	}
	return old.Generation != now.Generation
}

// followSummary lets the last segment end where source.summary says.
func (p *Log) followSummary(s *segment.Segment) error {
	summary := p.source.summary
	info, err := p.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil {
		return err
	}
	if s.Base != summary.Active.Base || s.WasReplaced(info) || !isUnchanged(&summary.Active, info) {
		p.source.summary = nil
		return layout.ErrDeleted
	}
	if s.Summary() != summary {
		p.Env.Bucket.Verified.Store(summary.Verified)
		s.Resume(summary)
	}
	return nil
}
