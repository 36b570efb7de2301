package logstore

import (
	"path/filepath"
	"slices"
	"strconv"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// LogDirs returns the paths of the log directories.
func (s *Store) LogDirs() []string {
	dirs := make([]string, 0, len(s.dirs))
	for _, d := range s.dirs {
		dirs = append(dirs, d.Path)
	}
	return dirs
}

// IsMirror reports whether the store is a copy of a cluster.
func (s *Store) IsMirror() bool { return s.dirs[0].Mirror }

// Created returns the log directories that Open has created, or that were empty before.
func (s *Store) Created() []string {
	var created []string
	for _, d := range s.dirs {
		if d.Own && d.New {
			created = append(created, d.Path)
		}
	}
	return created
}

// AfterCleanShutdown reports whether the store was closed without an error the last time. Otherwise,
// Open recovers its logs.
func (s *Store) AfterCleanShutdown() bool {
	return !slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return !d.Clean.Load() })
}

// NodeID returns the ID of the broker in meta.properties of the first log directory: node.id, or
// broker.id if an older broker has written the file. It returns -1 if there is neither.
func (s *Store) NodeID() int { return s.nodeOf(s.dirs[0]) }

func (s *Store) nodeOf(d *logdir.Dir) int {
	file, err := layout.ReadFile(s.opts.Disk, filepath.Join(d.Path, layout.MetaPropertiesFile))
	if err != nil {
		return -1
	}
	for _, key := range []string{"node.id=", "broker.id="} {
		if id, err := strconv.Atoi(layout.Property(file, key)); err == nil {
			return id
		}
	}
	return -1
}

// Appends returns the counters of appended records.
func (s *Store) Appends() *partition.AppendCounters { return &s.logs.Appended }

// Recovery describes the progress of a start: how many partitions aren't ready yet, and how much of
// their logs has been read.
func (s *Store) Recovery() (partitions int, read partition.Progress) {
	for _, p := range s.catalog.all() {
		if !p.IsReady() {
			partitions++
		}
		progress := p.Progress()
		read.Bytes += progress.Bytes
		read.Total += progress.Total
	}
	return partitions, read
}

// DirUsage describes the content of a log directory.
type DirUsage struct {
	Path string
	// Partitions is the number of partitions. Recovering is the number of those whose logs are still
	// being opened after a start, and Offline of those that can't be read or written after an error.
	Partitions, Recovering, Offline int
	// Uncleanable is the number of partitions that the cleaner skips after an error.
	Uncleanable int
	// Segments is the number of segments, and Bytes the total size of their log files.
	Segments, Bytes int64
	// CorruptBatches is the number of damaged batches found since the store was opened.
	CorruptBatches int
	// Full is set if the store is writable, and the disk has no room for records.
	Full bool
	// Unreadable is the error of CheckLogDirs for this directory.
	Unreadable error
}

// Usage describes the content of each log directory. It reads no log, unless the directories
// belong to a broker.
func (s *Store) Usage() []DirUsage { return s.UsageOf(func(string) bool { return true }) }

// UsageOf is like Usage, but counts only the topics that has selects.
func (s *Store) UsageOf(has func(topic string) bool) []DirUsage {
	usage := make([]DirUsage, len(s.dirs))
	for i, d := range s.dirs {
		usage[i] = DirUsage{Path: d.Path, Full: d.Full(), Unreadable: s.checkLogDir(d)}
	}
	for _, p := range s.Partitions() {
		if !has(p.TopicPartition().Topic) {
			continue
		}
		u := &usage[slices.Index(s.dirs, p.Dir)]
		u.Partitions++
		switch {
		case !p.IsReady():
			u.Recovering++
		case p.Offline() != nil:
			u.Offline++
		}
		if p.Uncleanable() != nil {
			u.Uncleanable++
		}
		u.Segments += int64(len(p.Segments()))
		u.Bytes += p.Bytes()
		u.CorruptBatches += p.CorruptBatches()
	}
	return usage
}
