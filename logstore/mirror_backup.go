package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// SetBackupAside is like SetTopicAside, but the directory becomes a mirror of its own, with the topic's configuration and
// checkpoints. fill adds what else belongs to the topic, before its partitions are moved there. After an error or a crash,
// the topic is either in a complete directory, or the next call begins again.
func (m *Mirror) SetBackupAside(name string, fill func(backup *Mirror) error) (dir string, err error) {
	m.expiring.RLock()
	defer m.expiring.RUnlock()
	if record, _ := m.s.catalog.record(name); !record.Deleting {
		if dir, err = m.reserveAside(name); err == nil {
			err = m.prepareBackup(name, dir, fill)
		}
		if err != nil {
			return "", fmt.Errorf("set the copy aside: %w", err)
		}
	}
	return m.setTopicAside(name)
}

// reserveAside records a new directory for a topic, and deletes the one that an earlier attempt has left.
func (m *Mirror) reserveAside(name string) (dir string, err error) {
	s := m.s
	s.changing.Lock()
	defer s.changing.Unlock()
	record, ok := s.catalog.topic(name)
	if !ok {
		return "", fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	if record.Aside != "" {
		if err := m.removeUnfinished(name, filepath.Join(m.Dir(), record.Aside)); err != nil {
			return "", err
		}
	}
	if err := errors.Join(s.checkWritable(), m.CheckRoom(0)); err != nil {
		return "", err
	}
	dir = m.newAside(naming.TopicPartition{Topic: name})
	record.Aside = filepath.Base(dir)
	_, err = s.writeRecord(name, record)
	return dir, err
}

// removeUnfinished deletes a directory that was reserved for a topic. It keeps one that has records of the topic, as it may
// if the mirror is a copy whose files are from different moments.
func (m *Mirror) removeUnfinished(name, dir string) error {
	d := m.s.opts.Disk
	if _, err := d.Stat(filepath.Join(dir, naming.TopicPartition{Topic: name}.String())); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(layout.IgnoreMissing(layout.RemoveAll(d, dir)), d.SyncDir(m.Dir()))
}

// prepareBackup writes a mirror that lacks only the directories of a topic's partitions.
func (m *Mirror) prepareBackup(name, dir string, fill func(*Mirror) error) error {
	for _, log := range m.Logs(name) {
		if log.CheckUsable() != nil {
			continue // it is moved as it is
		}
		if err := log.Sync(); err != nil {
			return err
		}
	}
	opts := MirrorOptions{ClusterID: m.opts.ClusterID, Keep: new(m.Keep()), Disk: m.opts.Disk, Log: slog.New(slog.DiscardHandler)}
	backup, err := OpenMirror(dir, opts)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(backup), backup.Close()); err != nil {
		return err
	}
	// The logs that will be moved weren't closed, so their indexes may be incomplete.
	if err := layout.IgnoreMissing(m.s.opts.Disk.Remove(filepath.Join(dir, layout.CleanShutdownFile))); err != nil {
		return err
	}
	if err := m.passCheckpoints(name, backup); err != nil {
		return err
	}
	record, _ := m.s.catalog.topic(name)
	record.Aside, record.Dirs = "", nil
	topics := backup.s.catalog.records()
	topics[name] = record
	marker, err := m.s.encodeMarker(topics)
	if err != nil {
		return err
	}
	return backup.ReplaceFile(layout.MarkerFile, marker)
}

// passCheckpoints adds the offsets of a topic's partitions to the checkpoint files of a mirror that is closed.
func (m *Mirror) passCheckpoints(name string, to *Mirror) error {
	files := map[string]map[naming.TopicPartition]int64{layout.RecoveryPointFile: {}, layout.LogStartFile: {}, layout.CleanerFile: {}}
	for _, p := range to.s.catalog.all() {
		files[layout.RecoveryPointFile][p.TopicPartition()] = p.EndOffset()
	}
	for _, log := range m.Logs(name) {
		tp := log.TopicPartition()
		files[layout.RecoveryPointFile][tp], files[layout.LogStartFile][tp] = log.CheckpointOffsets()
		if cleaned, ok := log.Dir.Cleaned(tp); ok {
			files[layout.CleanerFile][tp] = cleaned
		}
	}
	for file, offsets := range files {
		if err := to.ReplaceFile(file, layout.AppendOffsets(nil, offsets)); err != nil {
			return err
		}
	}
	return nil
}
