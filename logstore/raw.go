package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/raw"
)

// RawFiles returns the files of the partition's directory as they should look on disk, sorted by
// name. For a store or a mirror, one of them is an empty file whose name lets package check tell whether a copy is complete.
func (p *Partition) RawFiles() ([]raw.File, error) {
	files, err := p.rawFiles()
	if err == nil {
		err = p.checkNothingLost()
	}
	return files, unlessDirIsGone(err, p.Dir)
}

// checkNothingLost returns an error if a store's log has lost records that an earlier copy may have. A program such as
// rsync --delete would erase them there, too.
func (p *Partition) checkNothingLost() error {
	log := p.Log
	lost := log.Lost()
	switch {
	case !log.Dir.Marked() || log.Env.Mirror: // these hold only copies of a cluster's records
	case log.Writable() && lost != nil:
		return fmt.Errorf("%s had lost the offsets %d to %d when klogfs started: save the copies that may have them, and mount again",
			p.Name(), lost.From, lost.To-1)
	case !log.Writable() && len(log.Segments()) == 0 && log.EndOffset() > 0:
		return fmt.Errorf("%s has lost all its segments: %w", p.Name(), partition.ErrLost)
	case !log.Writable():
		return log.LostAt(log.EndOffset())
	}
	return log.CheckFiles()
}

func (p *Partition) rawFiles() ([]raw.File, error) {
	p.listedEnd.Store(p.EndOffset() + 1) // first, so that the files have all records below it
	if !p.Dir.Marked() {                 // a broker that starts on the copy would outdate a manifest, and not remove it
		return raw.List(p.Log)
	}
	return p.listWithManifest()
}

// RawFile describes one of the files that RawFiles returns. For any other name the error is
// fs.ErrNotExist.
func (p *Partition) RawFile(name string) (raw.File, error) {
	f, err := raw.Stat(p.Log, name)
	if err != nil {
		return f, unlessDirIsGone(err, p.Dir)
	}
	return f, nil
}

// OpenRaw opens one of the files that RawFiles returns.
func (p *Partition) OpenRaw(name string) (*raw.Reader, error) {
	r, err := raw.Open(p.Log, name)
	if err != nil {
		return nil, unlessDirIsGone(err, p.Dir)
	}
	return r, nil
}

// RootFileNames are the names of the files that the root of a log directory can have.
var RootFileNames = []string{
	layout.CleanShutdownFile, layout.BootstrapFile, layout.CleanerFile, layout.ClusterFile, layout.ProducersFile, layout.MarkerFile, layout.LogStartFile,
	layout.MetaPropertiesFile, layout.MirrorFile, layout.RecoveryPointFile, layout.HighWatermarkFile, layout.MirrorStatusFile, layout.SchemaIDsFile,
}

// RootFiles returns the names of the files at the root of the store's log directory. A file that can't be read is among
// them, and RootFile returns its error.
func (s *Store) RootFiles() []string {
	return slices.DeleteFunc(slices.Clone(RootFileNames), func(name string) bool {
		_, err := s.RootFile(name)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// RootContent is the content of a file at the root.
type RootContent struct {
	Content []byte
	ModTime time.Time
}

// RootFile reads one of the files that RootFiles returns. If the store has several log
// directories, it merges their checkpoints.
func (s *Store) RootFile(name string) (RootContent, error) {
	f, err := s.rootFile(name)
	return f, unlessDirIsGone(err, s.dirs...)
}

func (s *Store) rootFile(name string) (f RootContent, err error) {
	switch {
	case name == layout.MarkerFile && !s.IsMirror():
		f, err = s.mergedMarker()
		f.Content = markAsCopy(f.Content)
		return f, err
	case name == layout.MarkerFile, name == layout.MetaPropertiesFile, name == layout.MirrorFile, name == layout.ClusterFile, name == layout.MirrorStatusFile,
		name == layout.ProducersFile, name == layout.SchemaIDsFile:
		return s.readRootFile(s.dirs[0], name)
	case name == layout.CleanShutdownFile: // exists only if every log directory has it
		for _, d := range s.dirs {
			if f, err = s.readRootFile(d, name); err != nil {
				break
			}
		}
		return f, err
	case name == layout.BootstrapFile: // only one log directory of a broker has it
		for _, d := range s.dirs {
			if f, err = s.readRootFile(d, name); !errors.Is(err, fs.ErrNotExist) {
				break
			}
		}
		return f, err
	case !strings.HasSuffix(name, "-checkpoint"):
		return f, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	case len(s.dirs) == 1:
		f, err = s.readRootFile(s.dirs[0], name)
	default:
		f, err = s.mergedCheckpoint(name)
	}
	if err == nil && name == layout.RecoveryPointFile && (s.Writable() || s.IsMirror()) {
		f.Content = s.limitRecoveryPoints(f.Content)
	}
	return f, err
}

// limitRecoveryPoints limits the recovery points in a checkpoint file to where the logs ended when their files were
// listed. A program that copies the directory may not know the segments created since. Without the limit, the
// copy would seem to have lost their records.
func (s *Store) limitRecoveryPoints(file []byte) []byte {
	points, err := layout.ParseOffsets(file)
	if err != nil {
		return file // a copy shows what is on disk
	}
	limited := false
	for tp, offset := range points {
		p := s.catalog.partition(tp)
		if p == nil {
			continue
		}
		if end := p.listedEnd.Load() - 1; end >= 0 && end < offset {
			points[tp], limited = end, true
		}
	}
	if !limited {
		return file
	}
	return layout.AppendOffsets(nil, points)
}

// mergedCheckpoint returns a checkpoint file with the offsets of all log directories.
func (s *Store) mergedCheckpoint(name string) (RootContent, error) {
	all := map[naming.TopicPartition]int64{}
	var merged RootContent
	for _, d := range s.dirs {
		f, err := s.readRootFile(d, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return RootContent{}, err
		}
		offsets, err := layout.ParseOffsets(f.Content)
		if err != nil {
			return RootContent{}, fmt.Errorf("%s of %s: %w", name, d.Path, err)
		}
		for tp, offset := range offsets {
			// A log directory may still have the offsets of a partition that is now in another one.
			if p := s.catalog.partition(tp); p != nil && p.Dir == d {
				all[tp] = offset
			}
		}
		if f.ModTime.After(merged.ModTime) {
			merged.ModTime = f.ModTime
		}
	}
	if merged.ModTime.IsZero() {
		return RootContent{}, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	merged.Content = layout.AppendOffsets(nil, all)
	return merged, nil
}

// mergedMarker returns a marker file that places all partitions in one log directory, because that is
// where a copy of the mounted files has them.
func (s *Store) mergedMarker() (RootContent, error) {
	f, err := s.readRootFile(s.dirs[0], layout.MarkerFile)
	if err != nil || !s.Writable() || len(s.dirs) == 1 && !s.markersOutdated.Load() && !s.isChangingTopics() {
		return f, err
	}
	topics := s.catalog.records()
	for name, record := range topics {
		record.Partitions = min(record.Partitions, s.catalog.count(name)) // new partitions are recorded before they are shown
		if record.Deleting || record.Partitions == 0 {
			delete(topics, name)
			continue
		}
		record.Removing, record.Dirs = 0, slices.Repeat([]string{s.dirs[0].ID}, int(record.Partitions))
		topics[name] = record
	}
	f.Content, err = s.encodeMarker(topics)
	return f, err
}

func (s *Store) isChangingTopics() bool {
	if !s.changing.TryLock() {
		return true
	}
	s.changing.Unlock()
	return false
}

func (s *Store) readRootFile(d *logdir.Dir, name string) (RootContent, error) {
	path := filepath.Join(d.Path, name)
	info, err := s.opts.Disk.Stat(path)
	if err != nil {
		return RootContent{}, err
	}
	if info.Kind != disk.KindFile {
		return RootContent{}, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	content, err := layout.ReadFile(s.opts.Disk, path)
	return RootContent{content, info.ModTime}, err
}
