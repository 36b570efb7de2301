package partition

import (
	"context"
	"errors"
	"log/slog"
	"math"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// gapsAnywhere is the cleaner's checkpoint of a log that may have gaps above its recovery point. It
// is beyond the end of any log, so the next pass cleans the whole log, syncs it first, and replaces
// the checkpoint.
const gapsAnywhere = math.MaxInt64

// EverCleaned reports whether the cleaner has a checkpoint for the log.
func (p *Log) EverCleaned() bool {
	_, ok := p.Dir.Cleaned(p.Env.TopicPartition)
	return ok
}

// RecordCleaned sets the cleaner's checkpoint: the log is clean below the offset to. Dir.WriteCleaned writes
// it to the disk.
func (p *Log) RecordCleaned(to int64) { p.Dir.SetCleaned(p.Env.TopicPartition, to, p.deleted.Load) }

// FirstDirty returns the offset where the last pass of the cleaner ended, or the log start offset
// if the log does not have that offset.
func (p *Log) FirstDirty() int64 {
	from, _ := p.Dir.Cleaned(p.Env.TopicPartition)
	if start := p.LogStartOffset(); from < start || from > p.EndOffset() {
		return start
	}
	return from
}

// correctCleaned replaces the cleaner's checkpoint if it is beyond the end of the log when the log
// is opened. Otherwise, records appended later would count as clean
// (LogCleanerManager.cleanableOffsets).
func (p *Log) correctCleaned() {
	from, _ := p.Dir.Cleaned(p.Env.TopicPartition)
	end := p.EndOffset()
	if from <= end || from == gapsAnywhere {
		return
	}
	p.Env.Log.Warn("the cleaner's checkpoint is beyond the log, will clean the whole log again",
		slog.Int64("checkpoint", from), slog.Int64("log-end-offset", end))
	p.RecordCleaned(gapsAnywhere)
	if err := p.Dir.WriteCleaned(); err != nil {
		p.Env.Log.Warn("can't correct the cleaner's checkpoint", slog.Any("cause", err))
	}
}

// SyncUpTo makes logs durable up to the given offsets, together with the recovery points that tell so. These
// are written once for all logs of a log directory.
func SyncUpTo(ctx context.Context, e *Env, offsets map[*Log]int64) error {
	var errs []error
	outdated := map[*logdir.Dir]bool{}
	for p, to := range offsets {
		err := ctx.Err()
		if err == nil && p.recoveryPoint.Load() < to {
			err = p.Sync()
		}
		if err == nil && p.Durable() < to {
			outdated[p.Dir] = true
		}
		errs = append(errs, err)
	}
	for d := range outdated {
		errs = append(errs, e.WriteCheckpoints(d))
	}
	return errors.Join(errs...)
}

// RemoveCleaned removes the files of a failed cleaning.
func (p *Log) RemoveCleaned() error {
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	if err := p.checkNames(); err != nil {
		return err
	}
	return p.removeSuffix(layout.SuffixCleaned)
}

// removeInterrupted removes the files of a cleaning that Close interrupts. The cleaning can't do that afterwards,
// because another log may then have files with these names. The caller must hold replaceMu.
func (p *Log) removeInterrupted() {
	// In an offline log, these files may be what keeps the next start from completing a failed replacement.
	if !p.cleaning || p.CheckUsable() != nil {
		return
	}
	if err := p.removeSuffix(layout.SuffixCleaned); err != nil {
		p.Env.Log.Warn("can't remove the files of an interrupted cleaning, will retry at the next start", slog.Any("cause", err))
	}
}

// EndCleaning sets the cleaner's checkpoint unless outdated returns true.
func (p *Log) EndCleaning(to int64, outdated func() bool) error {
	p.Dir.Changes.RLock()
	defer p.Dir.Changes.RUnlock()
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	if outdated() {
		return ErrReplaced
	}
	p.RecordCleaned(to)
	if r := p.Env.Bucket; r != nil {
		r.CleanedAt.Store(p.Shared.Now())
	}
	return nil
}
