package logstore

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/logstore/shifts"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// renumberViews gives the views of partitions other inode numbers than those of former partitions, which had the same
// names and topic ID.
func renumberViews(topicID string, parts ...*Partition) {
	var g errgroup.Group
	g.SetLimit(16)
	for _, p := range parts {
		g.Go(func() error {
			log := p.log
			id := cmp.Or(log.TopicID(), topicID)
			history := shifts.Open(shifts.Options{Disk: log.Env.Disk, Path: log.Path(shifts.FileName), Topic: id, Gone: log.Deleted, Log: log.Env.Log})
			history.Renew(time.Now().UnixNano())
			return nil
		})
	}
	_ = g.Wait() // a history logs its errors
}

// A backup of raw/ has no histories. If it replaces its store, the logs lose their ends, and nothing in them shows that.
// But such a backup also lacks the lock file, which every store has.

// restoredFile is in a log directory from when it gets its lock file until its views have new numbers.
const restoredFile = ".restored" + layout.SuffixTemp

// noteRestored must be called before a log directory is locked.
func (s *Store) noteRestored(d *logdir.Dir) {
	_, err := s.opts.Disk.Stat(filepath.Join(d.Path, logdir.LockFile))
	if d.New || d.Foreign || d.Mirror || !errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err := layout.WriteFile(s.opts.Disk, filepath.Join(d.Path, restoredFile), nil, false); err != nil {
		s.log.Warn("the log directory is a copy, but its views can't get new inode numbers", slog.String("log-dir", d.Path), slog.Any("cause", err))
	}
}

// renumberRestored gives new inode numbers to the views in the log directories that were restored from a backup.
func (s *Store) renumberRestored() error {
	for _, d := range s.dirs {
		path := filepath.Join(d.Path, restoredFile)
		if _, err := s.opts.Disk.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for name, record := range s.catalog.records() {
			renumberViews(record.ID, s.withoutHistory(d, name)...)
		}
		if err := s.opts.Disk.Remove(path); err != nil {
			return err
		}
	}
	return nil
}

// withoutHistory returns the partitions of a topic in a log directory that have no history of their views.
func (s *Store) withoutHistory(d *logdir.Dir, topic string) (parts []*Partition) {
	for _, p := range s.catalog.partitionsOf(topic) {
		if _, err := s.opts.Disk.Stat(p.log.Path(shifts.FileName)); err != nil && p.log.Dir == d {
			parts = append(parts, p)
		}
	}
	return parts
}
