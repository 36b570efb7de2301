package logstore

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A mirror may have the last copy of records that the cluster has lost, or that somebody has deleted by mistake. So
// it sets them aside, in a log directory within its own.

// chooseSetAside applies MirrorOptions.SetAside.
func (m *Mirror) chooseSetAside() {
	if m.opts.SetAside == nil {
		return
	}
	chosen := *m.opts.SetAside
	if m.meta.PendingKeep == nil && chosen < time.Duration(m.Keep()) && chosen < m.meta.KeepsEarly() {
		m.s.log.Info("the mirror is an archive, so deleted topics and records stay for as long as it keeps all records", slog.Any("keep", m.Keep()))
	}
	m.meta.SetAsideMs = new(chosen.Milliseconds())
}

// Choices returns the Keep and the SetAsideMs of the directory, and the ID of its cluster.
func (m *Mirror) Choices() layout.Mirror {
	return layout.Mirror{Version: layout.MirrorVersion, ClusterID: m.opts.ClusterID, Keep: m.Keep(), SetAsideMs: m.meta.SetAsideMs}
}

// Disk returns the file system of the directory.
func (m *Mirror) Disk() disk.FS { return m.s.opts.Disk }

// SetTopicAside removes a topic from the mirror, and returns the directory that then has its partitions.
func (m *Mirror) SetTopicAside(name string) (dir string, err error) {
	m.expiring.RLock()
	defer m.expiring.RUnlock()
	return m.setTopicAside(name)
}

func (m *Mirror) setTopicAside(name string) (dir string, err error) {
	dir = m.newAside(naming.TopicPartition{Topic: name})
	if record, _ := m.s.catalog.record(name); record.Aside != "" {
		dir = filepath.Join(m.Dir(), record.Aside) // an error has interrupted the last call
	}
	_, err = m.s.deleteTopic(name, filepath.Base(dir))
	return dir, err
}

// CopyAside copies the records of a log from an offset on, and returns the directory that has the copy.
func (m *Mirror) CopyAside(log *partition.Log, offset int64) (dir string, err error) {
	m.expiring.RLock()
	defer m.expiring.RUnlock()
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
func (m *Mirror) newAside(tp naming.TopicPartition) string {
	for at := m.s.opts.Clock(); ; at = at.Add(time.Second) {
		dir := filepath.Join(m.Dir(), layout.AsideName(tp, at))
		if _, err := m.s.opts.Disk.Stat(dir); err != nil {
			return dir
		}
	}
}

// DeleteExpired deletes what was set aside long enough ago. It leaves directories with a layout.DeletedRecordsFile to their
// writer, because their records are from several times. It first applies a PendingKeep that has waited long enough.
func (m *Mirror) DeleteExpired() error {
	shortening := m.shortenKeep() // on a full disk, the deletions make room for the next attempt
	m.expiring.Lock()
	defer m.expiring.Unlock()
	entries, err := m.s.opts.Disk.ListDirs(m.Dir())
	for _, e := range entries {
		if m.hasExpired(e.Name) {
			m.s.log.Info("deleting records that were set aside", slog.String("directory", e.Name))
			err = errors.Join(err, layout.RemoveAll(m.s.opts.Disk, filepath.Join(m.Dir(), e.Name)))
		}
	}
	return errors.Join(shortening, err)
}

// hasExpired reports whether DeleteExpired deletes a directory.
func (m *Mirror) hasExpired(name string) bool {
	at, ok := layout.ParseAsideName(name)
	if !ok {
		return false
	}
	if keeps := m.Choices().KeepsAside(); keeps > 0 && m.s.opts.Clock().Sub(at) <= keeps {
		return false
	}
	_, err := m.s.opts.Disk.Stat(filepath.Join(m.Dir(), name, layout.DeletedRecordsFile))
	return errors.Is(err, fs.ErrNotExist)
}
