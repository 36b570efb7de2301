package mounted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// The mount of some topics has no raw/ that can be listed, and none of the files there that describe topics. So the root tells which
// partitions it has, and tree.GapsFile which it lacks.

// selectionDisk is the disk for raw/ of such a mount.
type selectionDisk struct {
	RawDisk
	raw string
}

// List implements disk.FS.
func (d selectionDisk) List(name string) (entries []disk.Info, _ error) {
	if filepath.Clean(name) != d.raw {
		return d.RawDisk.List(name)
	}
	names, err := readNames(filepath.Dir(d.raw))
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		_, err := layout.ParseTopicPartition(name)
		return err != nil
	})
	for _, name := range append(names, layout.MetaPropertiesFile) {
		info, err := d.Stat(filepath.Join(d.raw, name))
		if err == nil {
			entries = append(entries, info)
		} else if !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
	}
	slices.SortFunc(entries, func(a, b disk.Info) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}

// ListDirs implements disk.FS.
func (d selectionDisk) ListDirs(name string) ([]disk.Info, error) {
	entries, err := d.List(name)
	return slices.DeleteFunc(entries, func(entry disk.Info) bool { return entry.Kind == disk.KindFile }), err
}

// readGaps returns what the mount lacks of its topics.
func (m *Mount) readGaps() (gaps tree.Gaps, _ error) {
	if err := tree.ReadJSON(m.path(tree.GapsFile), &gaps); err != nil {
		return gaps, err
	}
	mayComeLater := !m.opts.ReadsOnce && !m.status.Stopped
	if m.opts.AcceptLoss || mayComeLater {
		gaps.Incomplete = nil
	}
	return gaps, nil
}

// absentTopic describes a topic whose partitions are all on other disks, or returns ErrUnknownTopic.
func (m *Mount) absentTopic(name string) (logstore.Topic, error) {
	gaps, err := m.readGaps()
	for _, t := range gaps.Partial {
		if t.Topic == name {
			return logstore.Topic{Name: name, ID: t.ID, Missing: t.Missing}, nil
		}
	}
	return logstore.Topic{}, cmp.Or(err, fmt.Errorf("%s: %w", name, logstore.ErrUnknownTopic))
}

// gapsWatcher is a rawWatcher for a mount that has tree.GapsFile.
type gapsWatcher struct {
	rawWatcher
	gaps tree.Gaps
	read time.Time
}

// Logs implements source.Watcher.
func (w *gapsWatcher) Logs(ctx context.Context) (_ []source.State, err error) {
	if time.Since(w.read) > time.Second { // first, so that the logs have all records of the complete topics
		if w.gaps, err = w.m.readGaps(); err != nil {
			return nil, err
		}
		w.read = time.Now()
	}
	logs, err := w.rawWatcher.Logs(ctx)
	return local.AddGaps(logs, w.topics, w.gaps), err
}
