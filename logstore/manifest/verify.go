package manifest

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// ErrIncomplete is returned when a copy doesn't have the segments of its manifest.
var ErrIncomplete = errors.New("the copy is incomplete and may lack records")

var (
	errDiffers = fmt.Errorf("%w: its segments have changed since raw/ listed them, as when the cleaner runs during a copy: "+
		"repeat rsync -a --delete until klogfs check passes, or copy into an empty directory", ErrIncomplete)
	errOpened = fmt.Errorf("%w: it was opened for writing in that state: copy the original again, "+
		"or accept the loss by removing %s from the partition's directory", ErrIncomplete, IncompleteFile)
)

// Verify returns ErrIncomplete if a partition's directory with these files is an incomplete copy. A directory without a
// manifest passes.
func Verify(d disk.FS, dir string, files []disk.Info) error {
	if slices.ContainsFunc(files, func(f disk.Info) bool { return f.Name == IncompleteFile }) {
		return errOpened
	}
	manifests := manifestsIn(files)
	if len(manifests) == 0 {
		return nil
	}
	problem := newCopy(d, dir, files).compareWithAny(manifests)
	if problem == nil {
		return nil
	}
	files, err := d.List(dir)
	if err != nil {
		return err
	}
	if !slices.Equal(manifests, manifestsIn(files)) {
		return nil // this is no copy, but raw/ itself
	}
	return problem
}

// Retire is Verify for a log that is about to change. It removes the manifests, but leaves IncompleteFile in an incomplete copy.
func Retire(d disk.FS, dir string, files []disk.Info) error {
	problem := Verify(d, dir, files)
	incomplete := errors.Is(problem, ErrIncomplete)
	manifests := manifestsIn(files)
	if len(manifests) == 0 || problem != nil && !incomplete {
		return problem
	}
	for _, m := range manifests {
		path := filepath.Join(dir, m.Name())
		var err error
		if incomplete {
			problem = errOpened
			err = d.Rename(path, filepath.Join(dir, IncompleteFile))
		} else {
			err = d.Remove(path)
		}
		if err != nil {
			return err
		}
	}
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	return problem
}

// MayBeCleaned reports whether these files are a copy of a log in which the cleaner could replace segments.
func MayBeCleaned(files []disk.Info, compacted bool) bool {
	return slices.ContainsFunc(manifestsIn(files), func(m Manifest) bool { return m.First < m.Last && (compacted || m.Samples > 0) })
}

// manifestsIn returns several manifests for a copy that was updated without deleting files.
func manifestsIn(files []disk.Info) (all []Manifest) {
	for _, f := range files {
		if m, ok := Parse(f.Name); ok {
			all = append(all, m)
		}
	}
	return all
}

// logCopy is a copy of a partition's directory.
type logCopy struct {
	disk disk.FS
	dir  string
	// sizes has those of the segments, by base offset. last is the highest base offset, or −1.
	sizes map[int64]int64
	last  int64
}

func newCopy(d disk.FS, dir string, files []disk.Info) *logCopy {
	c := &logCopy{disk: d, dir: dir, sizes: map[int64]int64{}, last: -1}
	for _, f := range files {
		base, suffix, ok := layout.ParseSegmentFile(f.Name)
		if ok && suffix == layout.SuffixLog && f.Kind == disk.KindFile {
			c.sizes[base] = f.Size
			c.last = max(c.last, base)
		}
	}
	return c
}

// compareWithAny returns nil if the copy matches one of some manifests. It ignores those that end before the copy's last segment:
// they are from an earlier copy, or a broker has continued the log.
func (c *logCopy) compareWithAny(manifests []Manifest) (problem error) {
	for _, m := range slices.Backward(manifests) {
		if m.Last < c.last {
			continue
		}
		problem = c.compare(m)
		if !errors.Is(problem, ErrIncomplete) {
			break
		}
	}
	return problem
}

func (c *logCopy) compare(m Manifest) error {
	if c.last != m.Last || c.sizes[m.Last] < m.Size {
		return errDiffers
	}
	if err := c.checkGrowth(m); err != nil {
		return err
	}
	_, hasFirst := c.sizes[m.First]
	if !hasFirst && m.Samples == 0 {
		return nil // retention or the user has deleted the oldest segments: the cleaner keeps the name of the first one
	}
	sum := uint64(0)
	for base, size := range c.sizes {
		if base < m.First {
			continue // the copy keeps what retention has deleted
		}
		if base == m.Last {
			size = m.Size
		}
		hash, err := c.hash(base, size, m.Samples)
		if err != nil {
			return err
		}
		sum += hash
	}
	if sum != m.Sum {
		return errDiffers
	}
	return nil
}

func (c *logCopy) open(base int64) (disk.File, error) {
	return c.disk.Open(filepath.Join(c.dir, layout.SegmentFile(base, layout.SuffixLog)))
}

func (c *logCopy) hash(base, size int64, samples uint8) (uint64, error) {
	if samples == 0 {
		return Hash(nil, base, size, 0)
	}
	log, err := c.open(base)
	if err != nil {
		return 0, err
	}
	hash, err := Hash(log, base, size, samples)
	return hash, errors.Join(err, log.Close())
}

// checkGrowth checks that no record is missing in what the last segment has gained since the listing. The segment may have been rolled
// and cleaned before it was copied.
func (c *logCopy) checkGrowth(m Manifest) error {
	if c.sizes[m.Last] == m.Size {
		return nil
	}
	log, err := c.open(m.Last)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // it was only read
	next := m.End
	batches := batch.NewScanner(log, m.Size, c.sizes[m.Last])
	for batches.Next() {
		h := batches.Header()
		lacksRecords := h.Magic == batch.Magic && h.Count <= h.LastOffsetDelta
		if lacksRecords || h.LeastOffset() > next {
			return errDiffers
		}
		next = h.NextOffset()
	}
	switch batches.Stop() {
	case batch.EndOfData:
		return nil
	case batch.Unreadable:
		return batches.Err()
	default: // a file of raw/ never ends within a batch
		return errDiffers
	}
}
