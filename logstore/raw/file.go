package raw

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/manifest"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// File describes a file of a partition.
type File struct {
	Name string
	// Size is in bytes.
	Size    int64
	ModTime time.Time
	// Sealed is set for a file that does not change any more.
	Sealed bool
	// Inode changes if another file replaces this one. It is not the file system's number if
	// that changes by itself.
	Inode uint64

	log *partition.Log
	seg *segment.Segment // nil for a file that belongs to no segment
	// path is the file's real path. The name there ends in .swap while the file is about to
	// replace others.
	path string
}

// segmentFiles are the suffixes of the files that belong to a segment or, in the case of
// SuffixProducers, to an offset.
var segmentFiles = slices.Concat([]string{layout.SuffixLog}, layout.KafkaIndexes, []string{layout.SuffixProducers})

// Number returns a number that the file keeps, and that no other file of the partition has.
func (f *File) Number() int64 {
	base, suffix, ok := layout.ParseSegmentFile(f.Name)
	if n := slices.Index(segmentFiles, suffix); ok && n >= 0 {
		return base*8 + int64(n)
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(f.Name)) // it never fails
	return int64(h.Sum64())
}

// List returns the files of a partition, sorted by name.
func List(p *partition.Log) ([]File, error) {
	if err := checkOpen(p); err != nil {
		return nil, err
	}
	for {
		before := shownSegments(p)
		files, err := list(p)
		if err != nil || slices.Equal(before, shownSegments(p)) {
			return files, err
		} // else files may have been renamed meanwhile
	}
}

// shownSegment is a segment, and whether the names of its files end in .swap.
type shownSegment struct {
	*segment.Segment
	swap bool
}

func shownSegments(p *partition.Log) []shownSegment {
	var all []shownSegment
	for _, s := range p.Segments() {
		all = append(all, shownSegment{s, s.HasSwapSuffix()})
	}
	return all
}

func list(p *partition.Log) ([]File, error) {
	infos, err := p.Env.Disk.List(p.Env.Dir)
	if err != nil {
		return nil, orDeleted(p, err)
	}
	exists := func(name string) bool {
		return slices.ContainsFunc(infos, func(i disk.Info) bool { return i.Name == name })
	}
	var files []File
	for _, info := range infos {
		f, err := describe(p, info, exists)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// Stat describes one of the files that List returns. For any other name the error is
// fs.ErrNotExist.
func Stat(p *partition.Log, name string) (File, error) {
	if err := checkOpen(p); err != nil {
		return File{}, err
	}
	m, isManifest := manifest.Parse(name)
	if isManifest && p.Dir.Marked() && !p.Deleted() { // a copier may come back to any earlier listing
		return File{Name: name, ModTime: time.Unix(m.Modified, 0), log: p}, nil
	}
	f, err := stat(p, name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = stat(p, name+layout.SuffixSwap)
	}
	return f, orDeleted(p, err)
}

func stat(p *partition.Log, name string) (File, error) {
	info, err := p.Env.Disk.Stat(p.Path(name))
	if err != nil {
		return File{}, err
	}
	return describe(p, info, func(name string) bool {
		_, err := p.Env.Disk.Stat(p.Path(name))
		return err == nil
	})
}

// checkOpen returns an error if a log in a bucket can't be opened. Its segments would seem not to exist.
func checkOpen(p *partition.Log) error {
	if p.Env.Bucket == nil || p.CheckOpen() == nil {
		return nil
	}
	return cmp.Or(p.Refresh(), p.CheckOpen())
}

// orDeleted returns ErrDeleted instead of an error if the partition was deleted.
func orDeleted(p *partition.Log, err error) error {
	if err != nil && p.Deleted() {
		return fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
	}
	return err
}

// partitionFiles are the files of a partition that belong to no segment.
var partitionFiles = []string{layout.EpochFile, layout.PartitionMetadataFile, layout.QuorumStateFile, partition.DoubtFile}

// describe describes a file. exists reports whether the partition has a file with a name.
func describe(p *partition.Log, info disk.Info, exists func(name string) bool) (File, error) {
	name, swap := strings.CutSuffix(info.Name, layout.SuffixSwap)
	f := File{Name: name, Size: info.Size, ModTime: info.ModTime, Inode: p.Dir.FileNumber(info), log: p, path: p.Path(info.Name)}
	if info.Kind != disk.KindFile {
		return File{}, fs.ErrNotExist
	}
	if f.Sealed = layout.IsQuorumSnapshot(info.Name); f.Sealed || slices.Contains(partitionFiles, info.Name) {
		return f, nil
	}
	if p.Dir.Marked() && (manifest.Is(info.Name) || info.Name == manifest.IncompleteFile) {
		return f, nil
	}
	base, suffix, ok := layout.ParseSegmentFile(name)
	if !ok || !slices.Contains(segmentFiles, suffix) {
		return File{}, fs.ErrNotExist
	}
	if suffix == layout.SuffixProducers {
		return f, nil
	}
	segs := p.Segments()
	i := sort.Search(len(segs), func(i int) bool { return segs[i].Base >= base })
	// The indexes of a cleaned segment lose the suffix before its log does.
	if i == len(segs) || segs[i].Base != base || segs[i].HasSwapSuffix() != swap && (swap || exists(info.Name+layout.SuffixSwap)) {
		return File{}, fs.ErrNotExist // not part of the log yet, or no longer
	}
	if suffix == layout.SuffixTxn {
		return f, nil
	}
	f.seg, f.Sealed = segs[i], segs[i].Sealed()
	switch {
	case f.Sealed:
		return f, nil
	case suffix == layout.SuffixLog:
		f.Size = f.seg.Size()
		return f, nil
	case f.seg.Summary() != nil: // a bucket has no preallocated indexes
		return f, nil
	}
	content, err := f.content()
	f.Size = int64(len(content))
	return f, err
}

// content returns the content of a small file. Of an index that grows, it returns the entries
// without the preallocated rest.
func (f *File) content() ([]byte, error) {
	if manifest.Is(f.Name) {
		return nil, nil
	}
	if f.seg == nil || f.Sealed || f.seg.Summary() != nil {
		return layout.ReadFile(f.log.Env.Disk, f.path)
	}
	return f.seg.ReadIndex(filepath.Ext(f.Name))
}
