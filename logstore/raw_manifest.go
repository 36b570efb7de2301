package logstore

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/manifest"
	"klogfs/logstore/raw"
	"klogfs/logstore/segment"
)

// segmentHashes has the results of manifest.Hash for the last listing, so that the next one reads only what has changed.
type segmentHashes map[hashedSegment]uint64

type hashedSegment struct {
	segment *segment.Segment
	size    int64
	samples uint8
}

// listWithManifest returns the files of the partition, and a manifest of their segments.
func (p *Partition) listWithManifest() ([]raw.File, error) {
	for {
		segs := p.Segments()
		files, err := raw.List(p.Log)
		// A copy that is only read passes its own manifest on. A new one would hide that the copy is incomplete.
		isCopy := slices.ContainsFunc(files, func(f raw.File) bool { return manifest.Is(f.Name) })
		if err != nil || isCopy || len(segs) == 0 {
			return files, err
		}
		m, unread := p.manifestOf(segs, files, p.manifestSamples())
		if err := p.Refresh(); err != nil { // another process may clean the log
			return nil, err
		}
		now := p.Segments()
		if len(now) < len(segs) || !slices.Equal(segs, now[:len(segs)]) {
			continue
		}
		p.Report(slog.LevelWarn, "can't read a segment, so copies of raw/ are verified only by the sizes of their files", unread)
		if unread != nil { // the other files must stay readable
			m, _ = p.manifestOf(segs, files, 0) // this reads nothing
		}
		return p.addManifest(files, m)
	}
}

// manifestSamples returns how many samples identify a segment. In a bucket, each one would be a download.
func (p *Partition) manifestSamples() uint8 {
	compacted := p.Config().Compact || p.EverCleaned()
	if compacted && p.Env.Bucket == nil {
		return manifest.Samples
	}
	return 0
}

// manifestOf describes some segments, also those that the listed files lack.
func (p *Partition) manifestOf(segs []*segment.Segment, files []raw.File, samples uint8) (manifest.Manifest, error) {
	last := segs[len(segs)-1]
	m := manifest.Manifest{First: segs[0].Base, Last: last.Base, Samples: samples}
	m.Size = last.Size() // first, because an append stores it last
	m.End = last.Next()
	sizes := map[int64]int64{}
	for _, f := range files {
		base, suffix, ok := layout.ParseSegmentFile(f.Name)
		if ok && suffix == layout.SuffixLog {
			sizes[base] = f.Size
			m.Modified = max(m.Modified, f.ModTime.Unix())
		}
	}
	sizes[last.Base] = m.Size

	known, _ := p.listedHashes.Load().(segmentHashes)
	hashes := segmentHashes{}
	for _, s := range segs {
		key := hashedSegment{s, sizes[s.Base], samples}
		hash, ok := known[key]
		if !ok {
			var err error
			hash, err = manifest.Hash(s, s.Base, key.size, samples)
			if err != nil {
				return m, err
			}
		}
		hashes[key] = hash
		m.Sum += hash
	}
	if samples > 0 {
		p.listedHashes.Store(hashes)
	}
	return m, nil
}

// addManifest adds a manifest to a listing, and leaves out the segments that were created after it.
func (p *Partition) addManifest(files []raw.File, m manifest.Manifest) ([]raw.File, error) {
	files = slices.DeleteFunc(files, func(f raw.File) bool {
		base, suffix, ok := layout.ParseSegmentFile(f.Name)
		return ok && base > m.Last && (suffix == layout.SuffixLog || slices.Contains(layout.KafkaIndexes, suffix))
	})
	file, err := raw.Stat(p.Log, m.Name())
	if err != nil {
		return nil, err
	}
	files = append(files, file)
	slices.SortFunc(files, func(a, b raw.File) int { return strings.Compare(a.Name, b.Name) })
	return files, nil
}

const incompleteCopies = "these partitions are incomplete copies and may lack records; klogfs check tells what to do"

// warnOfIncomplete adds a warning for the partitions of a log directory that are incomplete copies.
func (s *Store) warnOfIncomplete(d *logdir.Dir, parts []*Partition) {
	if !d.Marked() || inbucket.Is(s.opts.Disk, d.Path) {
		return
	}
	isNewCopy := s.isNewCopy(d)
	for _, p := range parts {
		if p.isIncomplete(isNewCopy) {
			s.doubts[incompleteCopies] = append(s.doubts[incompleteCopies], p.Name())
		}
	}
}

// isNewCopy reports whether a log directory is a copy that no earlier start has opened for writing.
func (s *Store) isNewCopy(d *logdir.Dir) bool {
	if d.Own {
		return slices.Contains(s.copies, d)
	}
	_, lockErr := s.opts.Disk.Stat(filepath.Join(d.Path, logdir.LockFile))
	_, restoredErr := s.opts.Disk.Stat(filepath.Join(d.Path, logdir.RestoredFile))
	if errors.Is(lockErr, fs.ErrNotExist) || restoredErr == nil {
		return true
	}
	marker, _ := d.ReadMarker() // readDir has reported the error
	return marker.Copy
}

// isIncomplete returns false if files can't be read. Opening or reading the log reports that.
func (p *Partition) isIncomplete(isNewCopy bool) bool {
	env := p.Env
	if !isNewCopy {
		_, err := env.Disk.Stat(p.Path(manifest.IncompleteFile))
		return err == nil
	}
	files, err := env.Disk.List(env.Dir)
	return err == nil && errors.Is(manifest.Verify(env.Disk, env.Dir, files), manifest.ErrIncomplete)
}
