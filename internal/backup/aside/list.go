// Package aside lists what a mirror has set aside, and writes the directories for records that the cluster has deleted early.
//
// Such a directory is a mirror of one topic, like that of a deleted topic, so every command can read it. All early
// deletions of the topic go into the same one, and each expires on its own.
package aside

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// Reason says why a directory was set aside.
type Reason string

// The reasons. Programs get these values in JSON, so they must not change.
const (
	// DeletedEarly is for records that a request or a shortened retention has deleted.
	DeletedEarly Reason = "deleted early"
	// DeletedTopic is for a whole topic.
	DeletedTopic Reason = "deleted topic"
	// Lost is for records that the cluster has lost, and for the old copy of a partition that was copied again.
	Lost Reason = "lost or copied again"
)

// Entry describes a directory that was set aside.
type Entry struct {
	// Dir is its path. Flags has what a command needs to open it, with a space before each. The caller sets that.
	Dir    string
	Flags  string
	Topic  string
	Reason Reason
	// Since is when its oldest records were set aside, and Until when the mirror deletes these. Until is zero for never.
	Since, Until time.Time
	// Offsets is the number of offsets that it has, or 0 if that is unknown.
	Offsets int64

	// Fragment may be set for Lost.
	Fragment *Fragment
	// Spans and TopicID are set only for DeletedEarly. Spans has the offsets, by the number of the partition.
	Spans   [][]Span
	TopicID string
	// Compacted is set if the topic was compacted, so that its old records must not be appended to it.
	Compacted bool
}

// List returns what a mirror has set aside, in the order of the names. It returns nothing for a directory that is no
// mirror. With an error, it still returns the entries that it could read.
func List(d disk.FS, root string) ([]Entry, error) {
	file, err := layout.ReadFile(d, filepath.Join(root, layout.MirrorFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	choices, err := layout.ParseMirror(file)
	if err != nil {
		return nil, err
	}
	dirs, err := d.ListDirs(root)
	errs := []error{err}
	var entries []Entry
	for _, dir := range dirs {
		e, ok, err := describe(d, filepath.Join(root, dir.Name), choices)
		errs = append(errs, layout.IgnoreMissing(err)) // it has just expired
		if ok {
			entries = append(entries, e)
		}
	}
	return entries, errors.Join(errs...)
}

// describe describes a directory. ok is false if it wasn't set aside, or has nothing yet.
func describe(d disk.FS, dir string, choices layout.Mirror) (e Entry, ok bool, err error) {
	since, ok := layout.ParseAsideName(filepath.Base(dir))
	if !ok {
		return e, false, nil
	}
	m, err := readManifest(d, manifestPath(dir))
	if errors.Is(err, fs.ErrNotExist) {
		e = Entry{Dir: dir, Since: since, Until: expiry(since, choices.KeepsAside())}
		err = e.describeLogs(d)
		return e, e.Topic != "", err
	}
	if err != nil {
		return e, false, err
	}
	e = m.entry(dir, choices.KeepsEarly())
	return e, e.Offsets > 0, nil
}

func expiry(at time.Time, keeps time.Duration) time.Time {
	if keeps == time.Duration(layout.KeepForever) {
		return time.Time{}
	}
	return at.Add(keeps)
}

func (m *manifest) entry(dir string, keeps time.Duration) Entry {
	e := Entry{Dir: dir, Topic: m.Topic, TopicID: m.TopicID, Reason: DeletedEarly, Compacted: m.Compacted}
	for _, p := range m.Partitions {
		e.Spans = append(e.Spans, p.Spans)
		for _, s := range p.Spans {
			e.Offsets += s.Offsets
			if e.Since.IsZero() || s.First.Before(e.Since) {
				e.Since = s.First
			}
			if until := s.Last.Add(keeps); e.Until.IsZero() || until.Before(e.Until) {
				e.Until = until
			}
		}
	}
	return e
}

// describeLogs completes the entry of a directory without a manifest.
func (e *Entry) describeLogs(d disk.FS) error {
	files, err := d.List(e.Dir)
	e.Reason = Lost
	for _, f := range files {
		if f.Name == layout.ClusterFile {
			e.Reason = DeletedTopic
		}
		// A deleted topic has its groups' offsets beside it.
		tp, err := layout.ParseTopicPartition(f.Name)
		if err == nil && (e.Topic == "" || e.Topic == naming.GroupsTopic) {
			e.Topic = tp.Topic
		}
	}
	if err != nil {
		return err
	}
	if e.Reason != DeletedTopic {
		f, err := ReadFragment(d, e.Dir)
		if f != nil {
			until := e.Until
			*e = f.Entry(e.Dir)
			e.Until = until
		}
		return err
	}
	if e.Topic == "" || e.Topic == naming.GroupsTopic { // its partitions are missing
		e.Topic = topicInName(filepath.Base(e.Dir))
	}
	e.Offsets = checkpointedOffsets(d, e.Dir, e.Topic)
	return nil
}

// topicInName returns the topic in a valid layout.AsideName.
func topicInName(name string) string {
	tp, _ := layout.ParseTopicPartition(strings.TrimSuffix(name, filepath.Ext(name)))
	return tp.Topic
}

// checkpointedOffsets returns the number of offsets that a topic has according to the checkpoints, or 0 if they can't be read.
func checkpointedOffsets(d disk.FS, dir, topic string) (sum int64) {
	read := func(name string) map[naming.TopicPartition]int64 {
		file, _ := layout.ReadFile(d, filepath.Join(dir, name))
		offsets, _ := layout.ParseOffsets(file)
		return offsets
	}
	starts := read(layout.LogStartFile)
	for tp, end := range read(layout.RecoveryPointFile) {
		if tp.Topic == topic {
			sum += max(end-starts[tp], 0)
		}
	}
	return sum
}

// Ends returns the offset at which the last deletion has ended in each partition of a directory with early deletions. The logs may
// end later, with markers or the rest of a batch.
func Ends(d disk.FS, dir string) ([]int64, error) {
	m, err := readManifest(d, manifestPath(dir))
	ends := make([]int64, len(m.Partitions))
	for number, s := range m.Partitions {
		ends[number] = s.to()
	}
	return ends, err
}
