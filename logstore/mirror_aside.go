package logstore

import (
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A mirror may have the last copy of records that the cluster has lost, or that somebody has deleted by mistake. So
// it sets them aside, in a log directory within its own.

// leastAside is how long a mirror keeps what it has set aside, unless Keep is longer.
const leastAside = 7 * 24 * time.Hour

// SetTopicAside removes a topic from the mirror, and returns the directory that then has its partitions.
func (m *Mirror) SetTopicAside(name string) (dir string, err error) {
	dir = m.newAside(TopicPartition{Topic: name})
	if record, _ := m.s.catalog.record(name); record.Aside != "" {
		dir = filepath.Join(m.Dir(), record.Aside) // an error has interrupted the last call
	}
	_, err = m.s.deleteTopic(name, filepath.Base(dir))
	return dir, err
}

// CopyAside copies the records of a log from an offset on, and returns the directory that has the copy.
func (m *Mirror) CopyAside(log *partition.Log, offset int64) (dir string, err error) {
	if err := m.CheckRoom(0); err != nil { // the truncation writes checkpoints
		return "", err
	}
	d, dir := m.s.opts.Disk, m.newAside(log.TopicPartition())
	to := filepath.Join(dir, log.Name())
	if err = d.Mkdir(to); err == nil {
		err = errors.Join(log.CopyTo(to, offset, m.CheckRoom), d.SyncDir(dir), d.SyncDir(m.Dir()))
	}
	if err != nil {
		return "", errors.Join(err, layout.IgnoreMissing(layout.RemoveAll(d, dir)))
	}
	return dir, nil
}

// newAside returns the path of a directory that doesn't exist.
func (m *Mirror) newAside(tp TopicPartition) string {
	for at := m.s.opts.Clock(); ; at = at.Add(time.Second) {
		dir := filepath.Join(m.Dir(), layout.AsideName(tp, at))
		if _, err := m.s.opts.Disk.Stat(dir); err != nil {
			return dir
		}
	}
}

// DeleteExpired deletes what was set aside long enough ago.
func (m *Mirror) DeleteExpired() error {
	entries, err := m.s.opts.Disk.ListDirs(m.Dir())
	for _, e := range entries {
		if at, ok := layout.ParseAsideName(e.Name); ok && m.s.opts.Clock().Sub(at) > max(leastAside, time.Duration(m.Keep())) {
			m.s.log.Info("deleting records that were set aside", slog.String("directory", e.Name))
			err = errors.Join(err, layout.RemoveAll(m.s.opts.Disk, filepath.Join(m.Dir(), e.Name)))
		}
	}
	return err
}
