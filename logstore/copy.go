package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// markAsCopy returns a marker file as raw/ shows it. It keeps the appended changes, so that rsync sees the file grow.
func markAsCopy(marker []byte) []byte {
	const field = "\n  \"copy\": true,"
	if bytes.Contains(marker, []byte(field)) {
		return marker
	}
	return bytes.Replace(marker, []byte("{"), []byte("{"+field), 1)
}

// hasFile reports whether the root of a log directory has a file.
func (s *Store) hasFile(d *logdir.Dir, name string) (bool, error) {
	_, err := s.opts.Disk.Stat(filepath.Join(d.Path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// noteRestored must succeed before a log directory is locked.
func (s *Store) noteRestored(d *logdir.Dir) error {
	if d.New || d.Foreign || d.Mirror {
		return nil
	}
	hasLock, err := s.hasFile(d, logdir.LockFile)
	if err != nil || hasLock {
		return err
	}
	if err := layout.WriteFile(s.opts.Disk, filepath.Join(d.Path, logdir.RestoredFile), nil, true); err != nil {
		return fmt.Errorf("record that it is a copy: %w", err)
	}
	return s.opts.Disk.SyncDir(d.Path)
}

// recognizeCopy finds out whether one of our own log directories is a copy, or once was.
func (s *Store) recognizeCopy(d *logdir.Dir, marker *layout.StoreMetadata) error {
	if !d.Own || d.Mirror {
		return nil
	}
	restored, err := s.hasFile(d, logdir.RestoredFile)
	if err != nil {
		return err
	}
	wasCopy, err := s.hasFile(d, logdir.WasCopyFile)
	if err != nil {
		return err
	}
	if restored || marker.Copy || wasCopy && !marker.WasCopy {
		s.copies = append(s.copies, d)
	}
	s.wasCopy = s.wasCopy || wasCopy || restored
	return nil
}

// finishCopies makes the next start go on with the waits in the marker files, instead of beginning them again.
func (s *Store) finishCopies() error {
	if s.markersOutdated.Load() {
		return nil
	}
	for _, d := range s.copies {
		err := s.opts.Disk.Rename(filepath.Join(d.Path, logdir.RestoredFile), filepath.Join(d.Path, logdir.WasCopyFile))
		if err == nil {
			err = s.opts.Disk.SyncDir(d.Path)
		}
		if layout.IgnoreMissing(err) != nil && !partition.IsFull(err) { // on a full disk, the next start tries again
			return err
		}
	}
	return nil
}
