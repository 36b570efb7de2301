package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"sync/atomic"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
)

// All deletions at the start of a log take the same steps (removeHeads): write the new log start
// offset to the checkpoint, show it to readers, and delete the segments below it. A crash in
// between leaves files below the log start offset, which the next retention pass deletes.

// RemovalCounters count the segments that were deleted at the start of logs since the store was
// opened. They never decrease, and can be read without a lock.
type RemovalCounters struct {
	// Segments is the number of segments.
	Segments atomic.Int64
	// Bytes is the size of their logs.
	Bytes atomic.Int64
}

func (c *RemovalCounters) add(segments, bytes int64) {
	c.Segments.Add(segments)
	c.Bytes.Add(bytes)
}

// removeHeads sets the log start offsets of logs, and deletes the segments below them. When it
// returns, nobody can read older records, not even after a crash. If that can't be guaranteed for a
// log, it returns an error and leaves the log start offset unchanged. There is one exception: on a
// full disk, it may have deleted some segments to make room. Logs that are deleted meanwhile cause
// no error.
func removeHeads(e *Env, starts map[*Log]int64) error {
	var errs []error
	failed := func(p *Log, err error) bool {
		if err != nil && !p.Deleted() {
			errs = append(errs, err)
		}
		return err != nil
	}
	dirs := map[*logdir.Dir][]*Log{}
	for p, start := range starts {
		p.headMu.Lock()
		defer p.headMu.Unlock()
		defer p.newLogStart.Store(0)
		if !failed(p, p.prepareLogStart(start)) {
			dirs[p.Dir] = append(dirs[p.Dir], p)
		}
	}
	for d, parts := range dirs {
		if d.RecentlyFull() {
			e.removeDelayed()
		}
		err := e.WriteCheckpoints(d)
		if IsFull(err) {
			for _, p := range parts {
				failed(p, p.makeRoom(starts[p]))
			}
			err = e.WriteCheckpoints(d)
		}
		for _, p := range parts {
			switch {
			case err == nil:
				p.raiseLogStart(starts[p])
				failed(p, p.dropHead(len(p.Segments())))
			case p.LogStartOffset() < starts[p]:
				failed(p, fmt.Errorf("write the log start offset %d of %s: %w", starts[p], p.Name(), err))
			}
		}
		_ = d.FillReserve() // before others take the space; if it is too little, the next append tries again
	}
	return errors.Join(errs...)
}

// makeRoom deletes segments below an offset when a full disk has no room for a checkpoint. A log
// without a checkpoint starts at its first segment, so none is needed. It deletes one segment at a
// time, oldest first: a crash must not leave a gap, which the next start would take for damage.
func (p *Log) makeRoom(start int64) error {
	segs := p.Segments()
	p.raiseLogStart(min(start, segs[segmentsBelow(segs, start)].Base))
	err := p.dropHead(1)
	p.removeDeleted()
	return err
}

// prepareLogStart puts a new log start offset into the next checkpoint, if it is above the present
// one. It returns ErrOffsetOutOfRange if the offset is beyond the high watermark. The caller must
// hold headMu.
func (p *Log) prepareLogStart(to int64) error {
	if to > p.EndOffset() {
		return fmt.Errorf("offset %d of %s is beyond the high watermark %d: %w", to, p.Name(), p.EndOffset(), ErrOffsetOutOfRange)
	}
	if to > p.recoveryPoint.Load() {
		// Otherwise, a crash could leave the log shorter than its log start offset, and offsets
		// would be used twice.
		if err := p.Sync(); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return err
	}
	p.newLogStart.Store(to)
	return nil
}

// raiseLogStart sets the log start offset, if the new one is above the present one
// (UnifiedLog.maybeIncrementLogStartOffset).
func (p *Log) raiseLogStart(to int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	to = min(to, p.EndOffset()) // the log may have been truncated
	if to > p.LogStartOffset() {
		p.logStart.Store(to)
		p.epochs = epochsFrom(p.epochs, to)
	}
}

// epochsFrom returns the epochs of the records at or after an offset
// (LeaderEpochFileCache.truncateFromStart).
func epochsFrom(epochs []layout.Epoch, start int64) []layout.Epoch {
	first := sort.Search(len(epochs), func(i int) bool { return epochs[i].StartOffset > start }) - 1
	if first < 0 {
		return epochs
	}
	kept := slices.Clone(epochs[first:])
	kept[0].StartOffset = start
	return kept
}

// segmentsBelow returns how many segments lie entirely below an offset. The last one never does,
// because it grows.
func segmentsBelow(segs []*segment.Segment, offset int64) int {
	next := sort.Search(len(segs), func(i int) bool { return segs[i].Base > offset })
	return max(next-1, 0)
}

// LiveSegments is like Segments, without those below the log start offset. An interrupted deletion may have left any
// of them: one with the start of a transaction, for example, but not the one with its end.
func (p *Log) LiveSegments() []*segment.Segment {
	segs := p.Segments()
	return segs[segmentsBelow(segs, p.LogStartOffset()):]
}

// dropHead deletes the segments below the log start offset, at most atOnce in one step. After a
// crash, any segments of one step may still exist, so the log start offset must be durable before,
// unless atOnce is 1 (UnifiedLog.deleteSegments).
func (p *Log) dropHead(atOnce int) error {
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	if p.deleted.Load() || p.Shared.Closed.Load() {
		return nil // another log may have files with these names
	}
	p.mu.Lock()
	segs := p.Segments()
	gone := segs[:segmentsBelow(segs, p.LogStartOffset())]
	if len(gone) > 0 {
		kept := slices.Clone(segs[len(gone):])
		p.segs.Store(&kept)
	}
	for _, s := range gone {
		s.MarkGone() // so that saveIndexes, which holds mu, writes no files for it
	}
	p.mu.Unlock()
	if len(gone) == 0 {
		return nil
	}
	var errs []error
	for _, s := range gone {
		errs = append(errs, s.Retire())
		p.Removed.add(1, s.Size())
		p.Shared.Removed.add(1, s.Size())
	}
	for step := range slices.Chunk(gone, atOnce) {
		if err := p.deleteSegments(step, -1); err != nil {
			errs = append(errs, err)
			break // deleting the next ones would leave a gap
		}
	}
	if err := p.writeEpochsUnlocked(); err != nil {
		p.Env.Log.Warn("can't remove old epochs from the leader epoch checkpoint", slog.Any("cause", err))
		p.mu.Lock()
		p.epochWritten = false // the next record tries again
		p.mu.Unlock()
	}
	p.Env.Log.Debug("segments deleted", slog.Int("segments", len(gone)), slog.Int64("log-start-offset", p.LogStartOffset()))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("delete segments of %s: %w", p.Name(), err)
	}
	return nil
}

// HighWatermark means the high watermark when it is passed to DeleteRecords
// (DeleteRecordsRequest.HIGH_WATERMARK).
const HighWatermark = -1

// DeleteRecords deletes the records below an offset, or all for HighWatermark, and returns the new
// log start offset. When it returns, nobody can read them, not even after a crash. An offset below
// the log start offset changes nothing (Partition.deleteRecordsOnLeader). Possible errors include
// ErrOffsetOutOfRange, ErrNotDeletable and ErrReadOnly. With ENOSPC, whole segments below the
// offset may have been deleted.
func (p *Log) DeleteRecords(before int64) (int64, error) {
	if !p.Env.Own {
		return 0, fmt.Errorf("%s: %w", p.Name(), ErrReadOnly)
	}
	if err := p.CheckUsable(); err != nil {
		return 0, err
	}
	switch c := p.Env.Config.Load(); {
	case c.Compact && !c.Delete:
		return 0, fmt.Errorf("%s: %w", p.Name(), ErrNotDeletable)
	case before == HighWatermark:
		before = p.EndOffset()
	case before < 0:
		return 0, fmt.Errorf("offset %d of %s: %w", before, p.Name(), ErrOffsetOutOfRange)
	}
	err := p.deleteBelow(before)
	if err == nil && p.Deleted() {
		err = fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
	}
	if err == nil {
		p.Env.Log.Info("records deleted", slog.Int64("below", before), slog.Int64("log-start-offset", p.LogStartOffset()))
	}
	return p.LogStartOffset(), err
}

// deleteBelow deletes the records below an offset. If these are all, the active segment may go, too.
func (p *Log) deleteBelow(start int64) error {
	starts := map[*Log]int64{p: start}
	if !p.isWorthRolling(start) {
		return removeHeads(p.Shared, starts)
	}
	_, err := p.rollToDelete(start)
	if IsFull(err) { // older segments may free enough
		if err = removeHeads(p.Shared, starts); err == nil {
			_, err = p.rollToDelete(start)
		}
	}
	if err != nil {
		return err
	}
	return removeHeads(p.Shared, starts)
}
