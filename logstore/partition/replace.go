package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// ErrReplaced is returned if the log no longer has the segments that were to be replaced.
var ErrReplaced = errors.New("the segments were replaced or deleted meanwhile")

// Replace replaces segments by new ones whose files are durable
// (org.apache.kafka.storage.internals.log.LocalLog.Replace). Once the new files end in SuffixSwap,
// a start after a crash completes the replacement. They keep that suffix as long as one of the old
// segments has its name. Appends wait only while the segments are replaced in memory. Replace
// returns ErrReplaced if the old segments are no longer neighbors in the log, or if outdated
// returns true.
func (p *Log) Replace(old []*segment.Segment, with *Replacement, outdated func() bool) error {
	p.Dir.Changes.RLock()
	defer p.Dir.Changes.RUnlock()
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	if _, ok := findNeighbors(p.Segments(), old); !ok || outdated() {
		return errors.Join(ErrReplaced, with.discard())
	}
	if err := with.advanceTimes(); err != nil {
		p.Env.Log.Warn("can't set the time of a cleaned segment, rsync may skip it", slog.Int64("segment", old[0].Base), slog.Any("cause", err))
	}
	if err := with.keepAge(old); err != nil {
		p.Env.Log.Warn("can't set the time of a cleaned segment, its retention begins again", slog.Int64("segment", old[0].Base), slog.Any("cause", err))
	}
	if err := with.commit(); err != nil {
		left := with.discard()
		if left != nil {
			p.setOffline(fmt.Errorf("can't undo a failed replacement of segments, and the next start would complete it: %w", left))
		}
		return errors.Join(err, left)
	}
	p.cleaning = false
	segs := p.replaceInMemory(old, with)
	for _, s := range old {
		if err := s.Retire(); err != nil {
			p.Env.Log.Debug("can't close a replaced segment", slog.Int64("segment", s.Base), slog.Any("cause", err))
		}
	}
	if err := p.deleteReplaced(old, with.next); err != nil {
		return err
	}
	return p.removeSwapSuffixes(segs)
}

// deleteReplaced deletes segments whose replacement has batches up to an offset. After a crash, those from that offset on
// stay in the log until the next pass. So they go one by one, oldest first: a record must not outlast its tombstone.
func (p *Log) deleteReplaced(old []*segment.Segment, next int64) error {
	from := 0
	for i, s := range old {
		if s.Base < next && i < len(old)-1 {
			continue
		}
		if err := p.deleteSegments(old[from:i+1], old[0].Base); err != nil {
			return err
		}
		from = i + 1
	}
	return nil
}

// findNeighbors returns the index of the first segment of a group in the log. It returns false if
// the group is no longer in the log, or has its last segment.
func findNeighbors(segs, group []*segment.Segment) (int, bool) {
	i := slices.Index(segs, group[0])
	return i, i >= 0 && i+len(group) < len(segs) && slices.Equal(segs[i:i+len(group)], group)
}

// errNotRenamed is returned if the files of a segment still end in SuffixSwap, because a step of
// Replace failed.
var errNotRenamed = errors.New("its files could not be renamed, the next start will do it")

// CheckFileNames returns an error if the files of one of the segments still end in SuffixSwap,
// because a step of Replace failed. Such segments can be read and deleted, but not replaced or
// truncated, because other files may have their names.
func CheckFileNames(segs []*segment.Segment) error {
	for _, s := range segs {
		if s.HasSwapSuffix() {
			return fmt.Errorf("segment %d of %s: %w", s.Base, s.Env.TopicPartition, errNotRenamed)
		}
	}
	return nil
}

// replaceInMemory puts the new segments into the list of segments. Their files still end in
// SuffixSwap.
func (p *Log) replaceInMemory(old []*segment.Segment, with *Replacement) []*segment.Segment {
	fresh := make([]*segment.Segment, len(with.segs))
	next := old[len(old)-1].Next()
	for i, c := range slices.Backward(with.segs) {
		s := segment.New(p.Env, segment.File{Base: c.base, Suffix: layout.SuffixSwap})
		s.SealAt(c.size, next)
		s.CacheIndexes(c.builder)
		fresh[i], next = s, c.base
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	segs := p.Segments()
	i, _ := findNeighbors(segs, old)
	replaced := slices.Concat(segs[:i], fresh, segs[i+len(old):])
	p.segs.Store(&replaced)
	for _, s := range old {
		s.MarkGone() // so that saveIndexes, which holds mu, writes no files for them
	}
	return fresh
}

// removeSwapSuffixes removes SuffixSwap from the names of the new files, after the deletion of the
// old segments is durable.
func (p *Log) removeSwapSuffixes(segs []*segment.Segment) error {
	return p.changeFiles(len(segs), func(i int, suffix string) error {
		s, name := segs[i], p.Path(layout.SegmentFile(segs[i].Base, suffix))
		if suffix != layout.SuffixLog {
			return layout.IgnoreMissing(p.Env.Disk.Rename(name+layout.SuffixSwap, name))
		}
		err := s.RemoveSwapSuffix()
		if err == nil {
			p.Env.Log.Debug("replaced segments by a cleaned one", slog.Int64("segment", s.Base), slog.Int64("bytes", s.Size()))
		}
		return err
	})
}
