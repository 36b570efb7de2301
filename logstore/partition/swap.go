package partition

import (
	"cmp"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
)

// ListSegments returns the log files of the segments, in order. If a cleaning was interrupted after
// its new files were complete, they replace the old ones in the list, as they do when a broker
// starts (org.apache.kafka.storage.internals.log.LogLoader).
func (p *Log) ListSegments() ([]segment.File, error) {
	_, infos, err := p.listAll()
	return infos, err
}

// listAll is like ListSegments, but also returns all files of the directory.
func (p *Log) listAll() ([]disk.Info, []segment.File, error) {
	files, err := p.listFiles()
	if err != nil {
		return nil, nil, err
	}
	infos, err := p.segmentsOf(files)
	return files, infos, err
}

// segmentsOf is like ListSegments for a listed directory.
func (p *Log) segmentsOf(files []disk.Info) ([]segment.File, error) {
	var segs, swaps []segment.File
	split := unfinishedSplit(files)
	for _, info := range files {
		base, suffix, ok := layout.ParseSegmentFile(info.Name)
		if !ok || info.Kind != disk.KindFile {
			continue
		}
		switch suffix {
		case layout.SuffixLog:
			segs = append(segs, segment.File{Base: base, Info: info, Suffix: ""})
		case layout.SuffixLog + layout.SuffixSwap:
			if base < split {
				swaps = append(swaps, segment.File{Base: base, Info: info, Suffix: layout.SuffixSwap})
			}
		}
	}
	return p.applySwaps(segs, swaps)
}

// unfinishedSplit returns the base offset of the first segment with SuffixCleaned, or the largest
// offset. Swap files at or after it are parts of an unfinished split, and must be ignored
// (KAFKA-6264).
func unfinishedSplit(files []disk.Info) int64 {
	first := int64(math.MaxInt64)
	for _, info := range files {
		if base, suffix, ok := layout.ParseSegmentFile(info.Name); ok && info.Kind == disk.KindFile && suffix == layout.SuffixLog+layout.SuffixCleaned {
			first = min(first, base)
		}
	}
	return first
}

// listFiles lists the partition's directory. If a file is created while a directory is read, the
// list may lack it and still have newer ones. So if a broker has changed the directory recently,
// listFiles repeats until two lists are equal.
func (p *Log) listFiles() ([]disk.Info, error) {
	if !p.Env.Own {
		if err := p.Dir.CheckInodes(); err != nil {
			return nil, err
		}
	}
	infos, err := p.Env.Disk.List(p.Env.Dir)
	const enough = 10
	for i := 0; err == nil && !p.Env.Own && i < enough; i++ {
		dir, serr := p.Env.Disk.Stat(p.Env.Dir)
		if serr != nil || time.Since(dir.ModTime) > logdir.Settled {
			break
		}
		before := infos
		infos, err = p.Env.Disk.List(p.Env.Dir)
		if slices.EqualFunc(before, infos, func(a, b disk.Info) bool { return a.Name == b.Name }) {
			break
		}
	}
	return infos, err
}

// applySwaps lets each complete swap file replace the segments up to its last batch. The cleaner may have meant to replace
// later ones, of which it has kept nothing. These stay until its next pass.
func (p *Log) applySwaps(segs, swaps []segment.File) ([]segment.File, error) {
	for _, swap := range swaps {
		end, err := p.swapEnd(swap)
		if err != nil {
			return nil, err
		}
		if end <= swap.Base {
			continue
		}
		from, named := findFile(segs, swap.Base)
		to, _ := findFile(segs, end)
		if !named && from > 0 && segs[from-1].Base >= swaps[0].Base && !hasBytes(swaps, segs[from-1].Base) {
			split, err := p.reaches(segs[from-1], swap.Base)
			if err != nil {
				return nil, err
			}
			if split {
				from-- // the cleaner has split that segment, and kept nothing of its first part
			}
		}
		segs = slices.Replace(segs, from, to, swap)
	}
	return p.addEmptySwaps(segs, swaps)
}

// addEmptySwaps adds the empty swap files whose old segments are gone, because the log may start with one. An empty file
// doesn't show that it is complete, so it replaces nothing.
func (p *Log) addEmptySwaps(segs, swaps []segment.File) ([]segment.File, error) {
	for _, swap := range swaps {
		i, named := findFile(segs, swap.Base)
		if swap.Info.Size > 0 || named || i == len(segs) {
			continue
		}
		if i > 0 {
			// Earlier releases left such a file in place, and may have merged its segment with the previous one.
			merged, err := p.reaches(segs[i-1], swap.Base)
			if err != nil {
				return nil, err
			}
			if merged {
				continue
			}
		}
		segs = slices.Insert(segs, i, swap)
	}
	return segs, nil
}

// findFile returns the index of the first file that begins at or after an offset, and whether it begins there.
func findFile(files []segment.File, base int64) (int, bool) {
	return slices.BinarySearchFunc(files, base, func(f segment.File, base int64) int { return cmp.Compare(f.Base, base) })
}

// hasBytes reports whether a file begins at an offset, and isn't empty.
func hasBytes(files []segment.File, base int64) bool {
	i, found := findFile(files, base)
	return found && files[i].Info.Size > 0
}

// reaches reports whether a file has a batch that ends at or after an offset.
func (p *Log) reaches(info segment.File, offset int64) (found bool, err error) {
	s := segment.New(p.Env, info)
	batches := batch.NewScanner(s, 0, info.Info.Size)
	for !found && batches.Next() {
		found = batches.Header().LastOffset() >= offset
	}
	if !found && batches.Stop() == batch.Unreadable {
		err = batches.Err()
	}
	return found, errors.Join(err, s.File.Retire(layout.ErrDeleted))
}

// swapEnd returns the offset after the last batch of a swap file, or its base offset if the file is
// incomplete.
func (p *Log) swapEnd(info segment.File) (int64, error) {
	s := segment.New(p.Env, info)
	w := s.WalkTo(0, info.Info.Size, -1)
	defer w.Close()
	for w.Next() {
		right := false
		if w.Err == nil && !w.Restored { // a broker can't read a batch with a wrong length
			var err error
			if right, err = w.Verify(); err != nil {
				return 0, err
			}
		}
		if !right {
			p.Env.Log.Warn("ignoring an incomplete swap file", slog.Int64("segment", info.Base), slog.Int64("position", w.Pos))
			return info.Base, s.File.Retire(layout.ErrDeleted)
		}
	}
	return w.NextOffset, errors.Join(w.IOErr, s.File.Retire(layout.ErrDeleted))
}

// completeSwaps finishes an interrupted cleaning of our own log: it deletes the segments that were
// replaced, and removes SuffixSwap from the names of the new files. files has the files of the
// directory, infos the segments of the log.
func (p *Log) completeSwaps(files []disk.Info, infos []segment.File) error {
	kept := map[string]bool{}
	for _, s := range infos {
		kept[s.Info.Name] = true
	}
	var replaced, swapped []int64
	for _, info := range files {
		if base, suffix, ok := layout.ParseSegmentFile(info.Name); ok && suffix == layout.SuffixLog && !kept[info.Name] {
			replaced = append(replaced, base)
		}
	}
	for _, s := range infos {
		if s.Suffix == layout.SuffixSwap {
			swapped = append(swapped, s.Base)
		}
	}
	// The names of the swap files may not be durable yet. They must be before the segments that
	// they replace are deleted.
	if err := p.Env.Disk.SyncDir(p.Env.Dir); err != nil {
		return err
	}
	err := p.changeFiles(len(replaced), func(i int, suffix string) error {
		if suffix == layout.SuffixProducers {
			return nil // usefulSnapshots deletes those that are not needed
		}
		return layout.IgnoreMissing(p.Env.Disk.Remove(p.Path(layout.SegmentFile(replaced[i], suffix))))
	})
	if err == nil {
		err = p.changeFiles(len(swapped), func(i int, suffix string) error {
			name := p.Path(layout.SegmentFile(swapped[i], suffix))
			return layout.IgnoreMissing(p.Env.Disk.Rename(name+layout.SuffixSwap, name))
		})
	}
	if err == nil {
		p.Env.Log.Info("completed an interrupted cleaning", slog.Any("segments", swapped))
	}
	return err
}

// hasSwaps reports whether the file of a segment still ends in SuffixSwap.
func hasSwaps(infos []segment.File) bool {
	return slices.ContainsFunc(infos, func(s segment.File) bool { return s.Suffix != "" })
}
