package partition

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// StartAt deletes all records, and lets the log begin at any offset (UnifiedLog.truncateFullyAndStartAt). After a
// crash or an error, the log may be empty and end where it did. Nobody may append meanwhile.
func (p *Log) StartAt(offset int64) error {
	if p.Bytes() > 0 || p.SegmentCount() > 1 {
		if err := p.Roll(); err != nil {
			return err
		}
		if err := removeHeads(p.Shared, map[*Log]int64{p: p.EndOffset()}); err != nil {
			return err
		}
	}
	defer p.lockAll()()
	end := p.EndOffset()
	if err := p.checkWritable(); err != nil || offset == end {
		return err
	}
	// Neither the epochs nor the checkpoints may ever be beyond the end.
	p.epochs, p.epochWritten = nil, false
	err := p.writeEpochs()
	if err == nil && offset < end {
		err = p.lowerCheckpoints(offset)
	}
	if err != nil {
		return err
	}
	if err := p.moveEmptySegment(offset); err != nil {
		p.setOffline(fmt.Errorf("move the start of the log to %d: %w", offset, err))
		return err
	}
	return nil
}

// lowerCheckpoints lowers the offsets of an empty log in all checkpoints. The caller must hold all locks.
func (p *Log) lowerCheckpoints(offset int64) error {
	if p.EverCleaned() {
		p.RecordCleaned(offset)
	}
	p.recoveryPoint.Store(min(p.recoveryPoint.Load(), offset))
	p.logStart.Store(offset)
	err := errors.Join(p.Dir.WriteCleaned(), p.Shared.WriteCheckpoints(p.Dir))
	if err != nil {
		p.logStart.Store(p.EndOffset())
	}
	return err
}

// moveEmptySegment gives the only segment another base offset. It renames the file, because a crash must not leave
// two segments with a gap between them. The caller must hold all locks.
func (p *Log) moveEmptySegment(base int64) error {
	old := p.active()
	err := p.changeFiles(1, func(_ int, suffix string) error {
		if suffix == layout.SuffixLog {
			return p.Env.Disk.Rename(old.Path(suffix), p.Path(layout.SegmentFile(base, suffix)))
		}
		return layout.IgnoreMissing(p.Env.Disk.Remove(old.Path(suffix)))
	})
	if err != nil {
		return err
	}
	s, err := segment.Create(p.Env, base)
	if err != nil {
		return err
	}
	p.shorten([]*segment.Segment{s}, []*segment.Segment{old})
	p.logStart.Store(base)
	return p.resetState(s)
}

// FollowLogStarts deletes the records below the log start offsets of the logs' leaders. It keeps a segment, and those
// after it, if it has a timestamp after keepSince.
func FollowLogStarts(e *Env, leaders map[*Log]int64, keepSince int64) error {
	var errs []error
	starts := map[*Log]int64{}
	for p, start := range leaders {
		start, err := p.KeptFrom(min(start, p.EndOffset()), keepSince)
		if err == nil && start == p.EndOffset() {
			_, err = p.rollAt(start) // so that the last segment is deleted, too
		}
		if err == nil && (start > p.LogStartOffset() || segmentsBelow(p.Segments(), start) > 0) {
			starts[p] = start
		} else if !p.Deleted() {
			errs = append(errs, err)
		}
	}
	return errors.Join(append(errs, removeHeads(e, starts))...)
}

// KeptFrom returns the log start offset that FollowLogStarts chooses.
func (p *Log) KeptFrom(leaderStart, keepSince int64) (int64, error) {
	for _, s := range p.Segments() {
		if s.Base >= leaderStart {
			break
		}
		if s.Size() == 0 {
			continue
		}
		if newest, err := s.LargestTimestamp(); err != nil || newest > keepSince {
			return s.Base, err
		}
	}
	return leaderStart, nil
}

// WholeLog is the offset for CopyTo before StartAt.
const WholeLog = -1

// CopyTo saves what TruncateTo will remove for an offset, durably, as log files in another directory. Segments that
// will be deleted get a hard link if possible, which takes neither time nor room. Before it copies any bytes, it
// calls checkRoom with their number.
func (p *Log) CopyTo(dir string, offset int64, checkRoom func(bytes int) error) error {
	if err := p.Sync(); err != nil {
		return err
	}
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	segs, copies, bytes := p.Segments(), map[string]io.Reader{}, 0
	for _, s := range segs[segmentsBelow(segs, offset):] {
		pos, base, err := findCut(s, max(offset, s.Base))
		if err != nil {
			return err
		}
		to := filepath.Join(dir, layout.SegmentFile(max(base, s.Base), layout.SuffixLog))
		// StartAt uses an empty segment again.
		if s.Base > offset && s.Size() > 0 && p.Env.Disk.Link(s.Path(layout.SuffixLog), to) == nil {
			continue
		}
		copies[to] = io.NewSectionReader(s, pos, s.Size()-pos)
		bytes += int(s.Size() - pos)
	}
	if err := checkRoom(bytes); err != nil {
		return err
	}
	for to, from := range copies {
		f, err := p.Env.Disk.Create(to)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.NewOffsetWriter(f, 0), from)
		if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return p.Env.Disk.SyncDir(dir)
}

// HasDeletedSegments reports whether a crash has left segments below the log start offset.
func (p *Log) HasDeletedSegments() bool { return segmentsBelow(p.Segments(), p.LogStartOffset()) > 0 }
