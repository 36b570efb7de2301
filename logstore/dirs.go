package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// findDirs identifies the log directories. It neither creates nor locks anything, so a mistyped path
// leaves no trace.
func (s *Store) findDirs(paths []string) error {
	if len(paths) == 0 {
		return config.Invalidf("no log directory is given")
	}
	for _, path := range paths {
		path, err := location.Abs(path)
		if err != nil {
			return err
		}
		for _, d := range s.dirs {
			if d.Path == path {
				return config.Invalidf("log directory %s is given twice", location.Show(path))
			}
		}
		kind, err := logdir.Identify(s.opts.Disk, path)
		if err != nil && (s.opts.ReadOnly || !errors.Is(err, fs.ErrNotExist)) {
			return err
		}
		if kind == logdir.Empty && s.opts.MustExist {
			return fmt.Errorf("%s is %w: it is missing or empty", location.Show(path), logdir.ErrNotLogDir)
		}
		d := logdir.New(s.opts.Disk, s.log, path)
		d.New, d.Foreign, d.Mirror = kind == logdir.Empty, kind == logdir.Foreign, kind == logdir.Mirror || s.mirror != nil
		if d.Own, err = s.mayWrite(path, kind); err != nil {
			return err
		}
		s.dirs, s.catalog.ignored[d] = append(s.dirs, d), map[string]string{}
	}
	for _, d := range s.dirs {
		if own, other := s.dirs[0], d; own.Own != other.Own {
			if other.Own {
				own, other = other, own
			}
			return config.Invalidf("%s belongs to a broker or a mirror, but %s doesn't: mount them separately, or with --read-only",
				other.Path, own.Path)
		}
	}
	return nil
}

// mayWrite reports whether the store may write to a directory. It returns an error if it must, but may not.
func (s *Store) mayWrite(path string, kind logdir.Kind) (bool, error) {
	switch {
	case s.mirror != nil && kind == logdir.Own:
		return false, fmt.Errorf("%s is %w, but a klogfs store", location.Show(path), ErrNotMirror)
	case s.mirror != nil && kind == logdir.Foreign:
		return false, fmt.Errorf("%s is %w, but the log directory of a broker", location.Show(path), ErrNotMirror)
	case kind == logdir.Mirror && s.opts.Adopt:
		return false, config.Invalidf("%s is a mirror of a cluster, and can't be adopted", location.Show(path))
	case kind == logdir.Mirror:
		return s.mirror != nil, nil
	}
	return !s.opts.ReadOnly && (kind != logdir.Foreign || s.opts.Adopt), nil
}

// openDirs checks the log directories and the cache directory, and locks the log directories that are
// our own. It creates missing ones last, when nothing else can be refused.
func (s *Store) openDirs() error {
	if !s.Writable() {
		return s.prepareCacheDir()
	}
	if err := s.lockDirs(false); err != nil {
		return err
	}
	s.forgetDeletedOffsets()
	if err := s.checkDirs(); err != nil {
		return err
	}
	if err := s.prepareCacheDir(); err != nil {
		return err
	}
	if err := s.lockDirs(true); err != nil {
		return err
	}
	if s.mirror != nil {
		if err := s.mirror.claim(); err != nil {
			return err
		}
	}
	for _, d := range s.dirs {
		if err := s.checkUnclaimed(d); err != nil { // before an adopted directory's marker lists only one of the twins
			return err
		}
	}
	if err := s.recordAdopted(); err != nil {
		return fmt.Errorf("adopt: %w", err)
	}
	s.beginWaits()
	s.passPolicyToTopics()
	s.limitSavedPolicy()
	marker, err := s.encodeMarker(s.catalog.records())
	for _, d := range s.dirs {
		if err == nil {
			err = d.Claim(marker)
		}
		if err != nil {
			return fmt.Errorf("open log directory %s: %w", location.Show(d.Path), err)
		}
	}
	return nil
}

// forgetDeletedOffsets removes checkpoints that belong to deleted partitions: their files may have been
// copied back from a backup.
func (s *Store) forgetDeletedOffsets() {
	topics := s.catalog.records()
	for _, d := range s.dirs {
		if d.Marked() {
			d.ForgetUnknown(func(tp naming.TopicPartition) bool {
				topic := topics[tp.Topic]
				return tp.Partition < topic.Partitions && !topic.Deleting
			})
		}
	}
}

// lockDirs locks either the new log directories or the others, and reads the files at their roots.
func (s *Store) lockDirs(isNew bool) error {
	for _, d := range s.dirs {
		if d.New != isNew {
			continue
		}
		err := s.noteRestored(d)
		if err == nil {
			err = d.Lock()
		}
		if err == nil {
			err = s.readDir(d)
		}
		if err != nil {
			return fmt.Errorf("open log directory %s: %w", location.Show(d.Path), err)
		}
	}
	return nil
}

// readDir reads the marker and checkpoint files of a log directory.
func (s *Store) readDir(d *logdir.Dir) error {
	marker, err := d.ReadMarker()
	if d.Own && err != nil {
		return err
	}
	s.conditions.Report(s.log, slog.LevelWarn, "the topics' configuration in "+location.Show(d.Path)+" can't be read", err)
	if err == nil {
		s.recallProperties(d, marker.Properties)
	}
	if err := s.recognizeCopy(d, &marker); err != nil {
		return err
	}
	if err == nil && !d.Own {
		s.catalog.setMarker(d, marker.Topics)
	}
	for name, record := range marker.Topics {
		old, _ := s.catalog.record(name)
		if d.Own && old.Deleting {
			record.Deleting = true // a crash came before all directories had recorded the deletion
		}
		s.catalog.setRecord(name, record)
		if !maps.Equal(old.Config, record.Config) {
			s.configure(record.Config, s.catalog.partitionsOf(name)...)
		}
	}
	return d.ReadCheckpoints(s.reportCheckpoint)
}

func (s *Store) reportCheckpoint(path string, err error) {
	s.conditions.Report(s.log, slog.LevelWarn, "ignoring the checkpoint "+location.Show(path), err)
}

// checkDirs returns an error if a log directory was given twice, or if one that belongs to the store
// is missing.
func (s *Store) checkDirs() error {
	ids := map[string]bool{}
	for _, d := range s.dirs {
		if d.ID != "" && ids[d.ID] {
			return config.Invalidf("log directory %s is given twice, or is a copy of another one (directory.id %s)", d.Path, d.ID)
		}
		ids[d.ID] = true
	}
	return s.missingDir()
}

// missingDir returns ErrMissingDir if a partition that wasn't found belongs to a log directory that
// wasn't given.
func (s *Store) missingDir() error {
	for name, record := range s.catalog.records() {
		for i, id := range record.Dirs {
			given := slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return d.ID == id })
			if tp := (naming.TopicPartition{Topic: name, Partition: int32(i)}); !given && s.catalog.partition(tp) == nil && s.shows(name) {
				return fmt.Errorf("%s is in a log directory that was not given (directory.id %s): give all of the store's log directories, and check that their disks are mounted: %w",
					tp, id, ErrMissingDir)
			}
		}
	}
	return nil
}

// warnOfMissingDir logs that a read-only store was opened without one of its log directories.
func (s *Store) warnOfMissingDir() {
	for _, d := range s.dirs {
		if err := d.ReadID(); err != nil {
			s.log.Warn("can't read the ID of the log directory", slog.String("log-dir", d.Path), slog.Any("cause", err))
			return
		}
	}
	if err := s.missingDir(); err != nil {
		s.log.Warn("some partitions of the store are not shown", slog.Any("cause", err))
	}
}

// prepareCacheDir creates the cache directory and checks that it can be written. It must not be
// inside a log directory, not even one of another store.
func (s *Store) prepareCacheDir() error {
	if s.opts.CacheDir == "" {
		return nil
	}
	if location.IsBucket(s.opts.CacheDir) {
		return config.Invalidf("cache directory %s must be on this machine", location.Show(s.opts.CacheDir))
	}
	cache, err := disk.Resolve(s.opts.CacheDir)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrCacheDir, s.opts.CacheDir, err)
	}
	for _, d := range s.dirs {
		if location.IsBucket(d.Path) {
			continue
		}
		dir, err := disk.Resolve(d.Path)
		if err != nil {
			return err
		}
		if disk.Within(cache, dir) {
			return config.Invalidf("cache directory %s is within log directory %s", cache, d.Path)
		}
	}
	if dir := logdir.Around(cache); dir != "" {
		return config.Invalidf("cache directory %s is within log directory %s", cache, dir)
	}
	s.opts.CacheDir, s.views.CacheDir = cache, cache
	if err := createCacheDir(s.opts.Disk, cache); err != nil {
		return fmt.Errorf("%w: %w", ErrCacheDir, err)
	}
	return nil
}

func createCacheDir(d disk.FS, cache string) error {
	_, missing := d.Stat(cache)
	if err := d.Mkdir(cache); err != nil {
		return err
	}
	if missing != nil {
		if err := d.Restrict(cache); err != nil {
			return err
		}
	}
	probe := filepath.Join(cache, ".probe")
	f, err := d.Create(probe)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), d.Remove(probe))
}

// encodeMarker returns the content of the marker file for topics.
func (s *Store) encodeMarker(topics map[string]layout.Topic) ([]byte, error) {
	marker := layout.StoreMetadata{Version: layout.MarkerVersion, Topics: topics, Properties: s.properties.Load().toSave, WasCopy: s.wasCopy}
	return marker.Encode()
}

// writeMarkers writes the marker files of all log directories.
func (s *Store) writeMarkers(topics map[string]layout.Topic) error {
	marker, err := s.encodeMarker(topics)
	for _, d := range s.dirs {
		if err == nil {
			err = d.WriteMarker(marker)
		}
	}
	if err == nil {
		s.markersOutdated.Store(false)
	}
	return err
}

// writeChanges writes new records of topics to the marker files. The record of a deleted topic is nil. The
// caller must hold changing.
func (s *Store) writeChanges(changed map[string]*layout.Topic) error {
	if !slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return !d.CanAppendMarker() }) {
		if err := s.appendChanges(changed); !partition.IsFull(err) { // only a new file can come from the reserve
			return err
		}
	}
	topics := s.catalog.records()
	for name, record := range changed {
		delete(topics, name)
		if record != nil {
			topics[name] = *record
		}
	}
	return s.writeMarkers(topics)
}

func (s *Store) appendChanges(changed map[string]*layout.Topic) error {
	line, err := layout.EncodeChanges(changed)
	for _, d := range s.dirs {
		if err == nil {
			err = d.AppendMarker(line)
		}
	}
	return err
}

// writeCheckpoints writes the recovery points and log start offsets of a directory's partitions.
func (s *Store) writeCheckpoints(d *logdir.Dir) error {
	return d.WriteCheckpoints(func(c *logdir.Checkpoints) { s.collectOffsets(d, c) })
}

// writeNewCheckpoints writes the checkpoint files that have changed (LogManager.checkpointLogRecoveryOffsets).
func (s *Store) writeNewCheckpoints() {
	for _, d := range s.dirs {
		d.Changes.RLock()
		s.reportCheckpoints(d, errors.Join(s.writeCheckpoints(d), d.WriteCleaned()))
		d.Changes.RUnlock()
	}
}

// reportCheckpoints logs when the checkpoints of a log directory begin to fail, and when that ends.
func (s *Store) reportCheckpoints(d *logdir.Dir, err error) {
	s.conditions.Report(s.log, slog.LevelWarn, "checkpoints of "+location.Show(d.Path)+" can't be written", err)
}

// collectOffsets adds the current recovery points and log start offsets of a directory's partitions.
func (s *Store) collectOffsets(d *logdir.Dir, c *logdir.Checkpoints) {
	for _, p := range s.catalog.all() {
		if p.Dir != d {
			continue
		}
		point, start := p.CheckpointOffsets()
		c.RecoveryPoints[p.TopicPartition()] = point
		// The log start offset is needed even if a segment begins there. Until the files of earlier
		// segments are durably deleted, a crash may bring them back.
		if start > 0 {
			c.LogStarts[p.TopicPartition()] = start
		}
	}
}
