package partition

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// companionSuffixes has the suffixes of all files of a segment except its log.
var companionSuffixes = append([]string{layout.SuffixProducers}, layout.Indexes...)

// changeFiles renames or removes the files of n segments: first the files beside the logs, then the
// logs. It makes the first step durable before the second one, because a disk can keep a later
// change of names and lose an earlier one. So after a crash, no log that was changed has outdated
// files beside it.
func (p *Log) changeFiles(n int, change func(i int, suffix string) error) error {
	for _, suffixes := range [][]string{companionSuffixes, {layout.SuffixLog}} {
		for i := n - 1; i >= 0; i-- {
			for _, suffix := range suffixes {
				if err := change(i, suffix); err != nil {
					return err
				}
			}
		}
		if err := p.Env.Disk.SyncDir(p.Env.Dir); err != nil {
			return err
		}
	}
	return nil
}

// deleteSegments renames the files of removed segments to end in SuffixDeleted, and deletes them
// after file.delete.delay.ms (UnifiedLog.deleteSegmentFiles). Until then, a program that copies the
// directory finds all files that it has listed. A full disk ends that delay. The snapshot of the
// producers at the offset keep is not deleted, because another segment begins there; −1 keeps none.
func (p *Log) deleteSegments(segs []*segment.Segment, keep int64) error {
	var deleted []string
	err := p.changeFiles(len(segs), func(i int, suffix string) error {
		if suffix == layout.SuffixProducers && segs[i].Base == keep {
			return nil
		}
		name := segs[i].Path(suffix)
		err := p.Env.Disk.Rename(name, name+layout.SuffixDeleted)
		if err == nil {
			deleted = append(deleted, name+layout.SuffixDeleted)
		} else if IsFull(err) { // the name is longer
			err = p.Env.Disk.Remove(name)
		}
		return layout.IgnoreMissing(err)
	})
	delay := config.Milliseconds(p.Env.Config.Load().FileDeleteDelayMs)
	if p.Env.Bucket != nil {
		delay = 0 // earlier states keep the files
	}
	if err != nil || delay == 0 || p.Dir.RecentlyFull() {
		return errors.Join(err, p.removeFiles(deleted))
	}
	p.deletions.Add(1)
	p.Shared.delayed.Store(p, true)
	time.AfterFunc(delay, func() {
		if p.deleted.Load() || p.Shared.Closed.Load() {
			p.Shared.delayed.Delete(p)
			return // Close or the next start deletes them
		}
		if err := p.removeFiles(deleted); err != nil {
			p.Env.Log.Warn("can't remove the files of deleted segments, will retry at the next start", slog.Any("cause", err))
		}
		if p.deletions.Add(-1) == 0 { // only now, or Close would leave the files
			p.Shared.delayed.Delete(p)
		}
	})
	return nil
}

// removeDeleted deletes the files that still exist because of file.delete.delay.ms. It is called
// when the store closes or the disk is full.
func (p *Log) removeDeleted() {
	if p.deletions.Load() == 0 || p.deleted.Load() {
		return
	}
	if err := p.removeSuffix(layout.SuffixDeleted); err != nil {
		p.Env.Log.Warn("can't remove the files of deleted segments, will retry at the next start", slog.Any("cause", err))
	}
}

// removeSuffix deletes the files of segments whose names end in a suffix such as SuffixDeleted.
func (p *Log) removeSuffix(state string) error {
	files, err := p.listFiles()
	var names []string
	for _, f := range files {
		if _, suffix, ok := layout.ParseSegmentFile(f.Name); ok && strings.HasSuffix(suffix, state) {
			names = append(names, p.Path(f.Name))
		}
	}
	return errors.Join(err, p.removeFiles(names))
}

func (p *Log) removeFiles(names []string) error {
	var errs []error
	for _, name := range names {
		errs = append(errs, layout.IgnoreMissing(p.Env.Disk.Remove(name)))
	}
	return errors.Join(errs...)
}

// removeLeftovers deletes files that an earlier process has left behind: those of deleted segments,
// of unfinished cleanings and of unfinished splits. After a crash, it also deletes index files
// without a log (LogLoader.removeTempFilesAndCollectSwapFiles, loadSegmentFiles).
func (p *Log) removeLeftovers(files []disk.Info, segments []segment.File) error {
	known, swaps := make(map[int64]bool, len(segments)), map[int64]bool{}
	for _, s := range segments {
		known[s.Base] = true
	}
	for _, info := range files {
		if base, suffix, ok := layout.ParseSegmentFile(info.Name); ok && suffix == layout.SuffixLog+layout.SuffixSwap {
			swaps[base] = info.Size > 0 // a damaged one may have the only copy of some records
		}
	}
	split := unfinishedSplit(files)
	var first, last []string
	for _, info := range files {
		base, suffix, ok := layout.ParseSegmentFile(info.Name)
		orphan := !p.Dir.Clean.Load() && !known[base] && slices.Contains(layout.Indexes, suffix)
		switch {
		case !ok:
		case strings.HasSuffix(suffix, layout.SuffixCleaned):
			last = append(last, p.Path(info.Name))
		case strings.HasSuffix(suffix, layout.SuffixDeleted), strings.HasSuffix(suffix, layout.SuffixSwap) && (base >= split || !swaps[base]), orphan:
			first = append(first, p.Path(info.Name))
		}
	}
	if len(first)+len(last) == 0 {
		return nil
	}
	p.Env.Log.Debug("removing files that an earlier process has left", slog.Any("files", append(slices.Clone(first), last...)))
	if err := p.removeFiles(first); err != nil {
		return err
	}
	// A log with SuffixCleaned marks the swap files of its split as unfinished, so it must exist
	// longer than they do.
	if err := p.Env.Disk.SyncDir(p.Env.Dir); err != nil {
		return err
	}
	return p.removeFiles(last)
}
