package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// Progress describes how much of a log has been read to open it.
type Progress struct {
	// Bytes is how much has been read, and Total how much must be read.
	Bytes int64 `json:"bytes"`
	Total int64 `json:"total"`
}

// Open opens the log. If that fails, the partition is offline: Offline returns the reason. If
// the store is closed meanwhile, the log never becomes ready.
func (p *Log) Open() {
	if p.Env.Bucket != nil && !p.Env.Own && p.Env.Mirror {
		p.unopened.Store(true)
		close(p.ready)
		return
	}
	err := p.load()
	switch {
	case errors.Is(err, layout.ErrClosed):
		return
	case err != nil:
		p.setOffline(fmt.Errorf("open %s: %w", location.Show(p.Env.Dir), err))
		if p.Env.Own {
			p.segs.Store(&[]*segment.Segment{}) // so that reads fail, too
		}
	}
	close(p.ready)
}

// Ready returns a channel that is closed when the log is open. In a store that is opened in the
// background, that can take some time. Until then, reads and writes return ErrRecovering.
func (p *Log) Ready() <-chan struct{} { return p.ready }

// AwaitReady waits until the log is open. It returns ErrClosed if the store is closed meanwhile.
func (p *Log) AwaitReady(ctx context.Context) error {
	select {
	case <-p.ready:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-p.Shared.Done:
		return layout.ErrClosed
	}
}

// IsReady reports whether the log is open.
func (p *Log) IsReady() bool {
	select {
	case <-p.ready:
		return true
	default:
		return false
	}
}

// CheckOpen returns an error if the log can't be read.
func (p *Log) CheckOpen() error {
	if !p.IsReady() {
		return fmt.Errorf("%s: %w", p.Name(), ErrRecovering)
	}
	p.openIfDeferred()
	mustOpen := p.Env.Own || p.Env.Bucket != nil // a failed request must not look like an empty log
	if cause := p.offlineCause.Load(); mustOpen && cause != nil && len(p.Segments()) == 0 {
		return fmt.Errorf("%s: %w: %w", p.Name(), ErrOffline, *cause)
	}
	return nil
}

// admit returns nil if the store lets the log grow.
func (p *Log) admit() error {
	if p.admitted.Load() || p.Shared.BeforeAppend == nil {
		return nil
	}
	if err := p.checkWritable(); err != nil {
		return err
	}
	if err := p.Shared.BeforeAppend(p); err != nil {
		return err
	}
	p.admitted.Store(true)
	return nil
}

// Progress returns how much of the log has been read to open it.
func (p *Log) Progress() Progress { return Progress{p.bytesRead.Load(), p.bytesToRead.Load()} }

// RestoreOffsets sets the log start offset and the recovery point to those of the checkpoints.
func (p *Log) RestoreOffsets() {
	p.recoveryPoint.Store(p.Durable())
	p.logStart.Store(p.Dir.Checkpoints().LogStarts[p.Env.TopicPartition])
}

// CheckpointOffsets returns the recovery point and the log start offset to write to the
// checkpoints.
func (p *Log) CheckpointOffsets() (recoveryPoint, logStart int64) {
	next := p.newLogStart.Load() // first, because removeHeads resets it after it raises the log start offset
	return p.recoveryPoint.Load(), max(next, p.LogStartOffset())
}

// Report logs a condition when it begins or its cause changes, and, with a cause of nil, when it
// ends.
func (p *Log) Report(level slog.Level, what string, cause error) {
	p.conditions.Report(p.Env.Log, level, what, cause)
}

// TimesShortened returns how often the log has lost records at its end since it was opened.
func (p *Log) TimesShortened() int64 { return p.timesShortened.Load() }

// CreateNew creates the files of a new partition and opens the log.
func (p *Log) CreateNew(topicID string) error {
	close(p.ready)
	if err := p.create(topicID); err != nil {
		return err
	}
	if p.Env.Mirror { // which syncs the log directory once for all new partitions
		p.lastNamed = p.active()
	}
	return nil
}

// create creates the files of an empty log.
func (p *Log) create(topicID string) error {
	if err := p.Env.Disk.Mkdir(p.Env.Dir); err != nil {
		return err
	}
	if err := layout.WritePartitionMetadata(p.Env.Disk, p.Env.Dir, topicID); err != nil {
		return err
	}
	if err := p.createEpochs(); err != nil {
		return err
	}
	// If all files of a log were lost, its offsets continue at the log start offset of the
	// checkpoint (LogLoader.load).
	base := p.LogStartOffset()
	s, err := segment.CreateDurable(p.Env, base)
	if err != nil {
		return err
	}
	if r := p.Env.Bucket; r != nil {
		r.Verified.Store(true)
	}
	p.end.Store(base)
	p.segs.Store(&[]*segment.Segment{s})
	return nil
}
