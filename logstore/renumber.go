package logstore

import (
	"cmp"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/logstore/logdir"
	"klogfs/logstore/shifts"
)

// renumberViews gives the views of partitions other inode numbers than those of former partitions, which had the same
// names and topic ID.
func renumberViews(topicID string, parts ...*Partition) {
	var g errgroup.Group
	g.SetLimit(16)
	for _, p := range parts {
		g.Go(func() error {
			log := p.Log
			id := cmp.Or(log.TopicID(), topicID)
			history := shifts.Open(shifts.Options{Disk: log.Env.Disk, Path: log.Path(shifts.FileName), Topic: id, Gone: log.Deleted, Log: log.Env.Log})
			history.Renew(time.Now().UnixNano())
			return nil
		})
	}
	_ = g.Wait() // a history logs its errors
}

// renumberRestored gives new inode numbers to the views in the log directories that were restored from a backup. A backup
// of raw/ has no histories. If it replaces its store, the logs lose their ends, and nothing in them shows that.
func (s *Store) renumberRestored() {
	for _, d := range s.copies {
		for name, record := range s.catalog.records() {
			renumberViews(record.ID, s.withoutHistory(d, name)...)
		}
	}
}

// withoutHistory returns the partitions of a topic in a log directory that have no history of their views.
func (s *Store) withoutHistory(d *logdir.Dir, topic string) (parts []*Partition) {
	for _, p := range s.catalog.partitionsOf(topic) {
		if _, err := s.opts.Disk.Stat(p.Path(shifts.FileName)); err != nil && p.Dir == d {
			parts = append(parts, p)
		}
	}
	return parts
}
