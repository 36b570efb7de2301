package logstore

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// CheckLogDirs returns an error while one of the log directories can't be read, or isn't the one that was opened: its disk was
// unmounted, or somebody has moved or emptied it. Then a program that copies the store's files must delete nothing from its
// copy. Call it after you have listed them.
func (s *Store) CheckLogDirs() error {
	for _, d := range s.dirs {
		if err := s.checkLogDir(d); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) checkLogDir(d *logdir.Dir) error {
	if err := d.CheckPresent(); err != nil || d.ID == "" {
		return err
	}
	properties, err := layout.ReadFile(s.opts.Disk, filepath.Join(d.Path, layout.MetaPropertiesFile))
	if err != nil {
		return fmt.Errorf("log directory %s can't be read: %w", location.Show(d.Path), err)
	}
	if layout.Property(properties, "directory.id=") != d.ID {
		return fmt.Errorf("log directory %s was replaced by one with another directory.id: put it back, or start klogfs again", location.Show(d.Path))
	}
	return nil
}

// presenceCheck is how long a writable store may take records after their log directory is gone.
const presenceCheck = time.Second

// noticeAbsence takes the partitions of a log directory offline while it is gone.
func (s *Store) noticeAbsence() {
	for _, d := range s.dirs {
		s.conditions.Report(s.log, slog.LevelError, "log directory "+location.Show(d.Path)+" is gone, its partitions are offline", d.CheckWritable())
	}
}

// unlessDirIsGone returns the result of a look at the files of some log directories, or an error if one of these is gone. That
// would look like a deleted file.
func unlessDirIsGone(result error, dirs ...*logdir.Dir) error {
	for _, d := range dirs {
		if err := d.CheckPresent(); err != nil {
			return err
		}
	}
	return result
}
