package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// TruncateTo removes the records at and after an offset, like a follower whose leader doesn't have
// them (UnifiedLog.truncateTo), and returns the new end offset. That can be lower than the given
// offset, because whole batches are removed. If the offset is at or beyond the end, nothing
// changes. If it is before all records, the log becomes empty and starts there. After the call
// returns, no crash brings the records back. A crash during the call leaves all records, or the
// first ones. Readers continue with records that are appended at the new end. Possible errors are
// ErrReadOnly, ErrOffline, ErrDeleted, ErrOffsetOutOfRange for an offset below 0, and errors of the
// disk. After an error of the disk, the partition may be offline until it is opened again.
//
// A known limit: if it removes the marker of a transaction that then ends the other way, views of committed records can
// miss its records or report damage until the store is opened again. The log itself is right.
func (p *Log) TruncateTo(offset int64) (int64, error) {
	switch {
	case !p.Env.Own:
		return 0, fmt.Errorf("%s: %w", p.Name(), ErrReadOnly)
	case offset < 0:
		return 0, fmt.Errorf("truncate %s to %d: %w", p.Name(), offset, ErrOffsetOutOfRange)
	}
	defer p.lockAll()()
	err := p.checkWritable()
	if err == nil && offset >= p.EndOffset() {
		p.epochs = epochsBelow(p.epochs, p.EndOffset())
	}
	if err != nil || offset >= p.EndOffset() {
		return p.EndOffset(), err
	}
	// A recovery point beyond the end would look like lost records, and the new end is not known
	// yet. So it moves to the start of the segment. After a crash, the log is read from there.
	segs, start := p.Segments(), p.LogStartOffset()
	if p.EverCleaned() { // gaps may now be above the recovery point
		p.RecordCleaned(gapsAnywhere)
		if err := p.Dir.WriteCleaned(); err != nil {
			return p.EndOffset(), fmt.Errorf("truncate %s to %d: %w", p.Name(), offset, err)
		}
	}
	p.recoveryPoint.Store(min(p.recoveryPoint.Load(), offset, segs[segmentsBelow(segs, offset)].Base))
	err = p.Shared.WriteCheckpoints(p.Dir)
	if err == nil {
		err = p.truncate(offset)
	}
	if err == nil && p.EndOffset() < start {
		if err = p.Shared.WriteCheckpoints(p.Dir); err != nil {
			p.setOffline(fmt.Errorf("the log start checkpoint is beyond the end of the log and would hide new records: %w", err))
		}
	}
	if err != nil {
		return p.EndOffset(), fmt.Errorf("truncate %s to %d: %w", p.Name(), offset, err)
	}
	p.Env.Log.Info("log truncated", slog.Int64("to", offset), slog.Int64("log-end-offset", p.EndOffset()))
	return p.EndOffset(), nil
}

// lockAll stops all other changes of the log until unlock is called. Without headMu, a log start offset that rises
// meanwhile could get into the checkpoint, beyond a new end.
func (p *Log) lockAll() (unlock func()) {
	p.headMu.Lock()
	p.replaceMu.Lock()
	p.mu.Lock()
	p.syncMu.Lock()
	return func() {
		p.syncMu.Unlock()
		p.mu.Unlock()
		p.replaceMu.Unlock()
		p.headMu.Unlock()
	}
}

// truncate is like TruncateTo, but the caller must hold all locks. It removes the records in memory
// first, so that nobody reads from files that are being truncated.
func (p *Log) truncate(offset int64) error {
	segs := p.Segments()
	i := segmentsBelow(segs, offset)
	if err := CheckFileNames(segs[i:]); err != nil {
		return err
	}
	if offset < segs[0].Base {
		return p.restartAt(offset)
	}
	last, err := p.shortened(segs[i], offset)
	if err != nil {
		return err
	}
	kept := append(segs[:i:i], last)
	p.shorten(kept, segs[i:])
	err = p.removeFromEnd(segs[i+1:])
	if err == nil {
		err = last.TruncateFiles()
	}
	if err == nil {
		err = p.resetState(last)
	}
	if err != nil {
		p.setOffline(fmt.Errorf("a truncation is on disk in part: %w", err))
	}
	return err
}

// shortened returns a copy of a segment that ends before the batch with an offset, and can grow.
// The file still has all batches.
func (p *Log) shortened(s *segment.Segment, offset int64) (*segment.Segment, error) {
	pos, end, err := findCut(s, offset)
	if err != nil {
		return nil, err
	}
	short := segment.New(p.Env, segment.File{Base: s.Base})
	if _, err := short.OpenTail(pos, true, p.tailRules(short, end)); err != nil {
		return nil, errors.Join(err, short.File.Retire(layout.ErrDeleted))
	}
	return short, nil
}

// findCut returns the position and the offset at which a segment ends without the batch that has an offset.
func findCut(s *segment.Segment, offset int64) (pos, end int64, err error) {
	pos, err = s.SeekOffset(offset)
	if err != nil {
		return 0, 0, err
	}
	w := s.Walk(pos)
	defer w.Close()
	end = offset // damage before the offset keeps its offsets
	for pos = w.Stop; w.Next(); pos = w.Stop {
		if w.Err == nil && w.Header.LastOffset() >= offset {
			end = min(end, w.Header.BaseOffset)
			break
		}
	}
	return pos, end, w.IOErr
}

// Truncation describes a truncation and has a link to the next one. A reader keeps the last one
// that it has seen.
type Truncation struct {
	End int64 // the new end offset
	// IsCommit is set if the log has lost nothing, but a Passed transaction that begins at End was committed.
	IsCommit bool
	Next     atomic.Pointer[Truncation]
}

func (p *Log) addTruncation(end int64) { p.link(&Truncation{End: end}) }

func (p *Log) link(cut *Truncation) { p.truncated.Swap(cut).Next.Store(cut) }

// After returns the lowest end of the truncations after this one, at most offset, and the last one.
func (t *Truncation) After(offset int64) (int64, *Truncation) {
	for next := t.Next.Load(); next != nil; next = t.Next.Load() {
		t, offset = next, min(offset, next.End)
	}
	return offset, t
}

// LastTruncation returns the last truncation of the log, or an empty one if there was none.
func (p *Log) LastTruncation() *Truncation { return p.truncated.Load() }

// shorten sets the segments of the log to kept, and closes the old ones. Their readers then look at
// the log again.
func (p *Log) shorten(kept, old []*segment.Segment) {
	for _, s := range old {
		s.MarkGone() // before the end moves, so that readers know why there is less to read
	}
	end := kept[len(kept)-1].Next()
	p.untouched, p.tornSize = false, 0
	p.forgetSummary()
	p.addTruncation(end)
	p.end.Store(end)
	p.logStart.Store(min(p.LogStartOffset(), end))
	p.recoveryPoint.Store(min(p.recoveryPoint.Load(), end))
	p.epochs, p.epochWritten = epochsBelow(p.epochs, end), false
	p.segs.Store(&kept)
	p.timesShortened.Add(1)
	for _, s := range old {
		if err := s.Retire(); err != nil {
			p.Env.Log.Debug("close a truncated segment", slog.Int64("segment", s.Base), slog.Any("cause", err))
		}
	}
	p.notifyChange()
}

// removeFromEnd deletes the files of segments, last one first. Each deletion is durable before the
// next one, so a crash leaves no gap.
func (p *Log) removeFromEnd(segs []*segment.Segment) error {
	for i := len(segs) - 1; i >= 0; i-- {
		if err := p.deleteSegments(segs[i:i+1], -1); err != nil {
			return err
		}
	}
	return nil
}

// resetState updates the leader epochs, the producers and the aborted transactions to the new end
// of the log, which is in the segment last.
func (p *Log) resetState(last *segment.Segment) error {
	if err := p.writeEpochs(); err != nil {
		return err
	}
	files, err := p.listFiles()
	if err != nil {
		return err
	}
	if err := p.loadProducers(files, last.Base); err != nil {
		return err
	}
	return p.findLastBatch()
}

// restartAt empties the log and lets it start at an offset below all its records
// (UnifiedLog.truncateFullyAndStartAt).
func (p *Log) restartAt(offset int64) error {
	first, err := segment.CreateDurable(p.Env, offset)
	if err != nil {
		return err
	}
	old := p.Segments()
	p.shorten([]*segment.Segment{first}, old)
	err = p.removeFromEnd(old)
	if err == nil {
		err = p.resetState(first)
	}
	if err != nil {
		p.setOffline(fmt.Errorf("a truncation is on disk in part: %w", err))
	}
	return err
}
