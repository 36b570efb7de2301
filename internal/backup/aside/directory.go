package aside

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// directory has the records of a topic that were deleted early.
//
// A change writes drafts of segments. A draft of the manifest commits it: from then on, repair completes it. The manifest is
// published last, so readers always find all the records that it names.
type directory struct {
	store *logstore.Mirror
	gate  sync.Locker
	path  string
	manifest
	// unsure is set if an error or a crash may have interrupted a change.
	unsure bool
	// due is when the first records expire. waits is set if a log waits for a marker.
	due   time.Time
	waits bool
}

func (d *directory) entry() Entry { return d.manifest.entry(d.path, d.store.Choices().KeepsEarly()) }

// exists returns false if somebody has moved or removed the directory.
func (d *directory) exists() bool {
	_, err := d.store.Disk().Stat(manifestPath(d.path))
	return !errors.Is(err, fs.ErrNotExist)
}

// create writes the manifest first, so that nobody takes the directory for that of a deleted topic.
func (d *directory) create() error {
	d.gate.Lock()
	defer d.gate.Unlock()
	disk := d.store.Disk()
	if err := d.store.CheckRoom(0); err != nil {
		return err
	}
	if err := disk.Mkdir(d.path); err != nil {
		return err
	}
	if err := errors.Join(d.write(disk, manifestPath(d.path)), disk.SyncDir(d.store.Dir())); err != nil {
		return errors.Join(err, layout.RemoveAll(disk, d.path))
	}
	return nil
}

// undoCreate removes a directory without a manifest if a crash has interrupted create.
func (d *directory) undoCreate() {
	disk := d.store.Disk()
	if disk.Remove(manifestPath(d.path)+layout.SuffixTemp) == nil {
		_ = disk.Remove(d.path) // it fails if there are other files, which then stay
	}
}

func (d *directory) read() error {
	m, err := readManifest(d.store.Disk(), manifestPath(d.path))
	if err == nil {
		d.use(m)
	}
	return err
}

func (d *directory) use(m manifest) {
	d.manifest = m
	d.due = d.entry().Until
	d.waits = slices.ContainsFunc(m.Partitions, func(s logState) bool { return len(s.Waiting) > 0 })
}

func (d *directory) partition(number int) naming.TopicPartition {
	return naming.TopicPartition{Topic: d.Topic, Partition: int32(number)}
}

// logOf returns the log of a partition in some state.
func (d *directory) logOf(number int, s logState) *logCopy {
	dir := filepath.Join(d.path, d.partition(number).String())
	return &logCopy{store: d.store, gate: d.gate, disk: d.store.Disk(), dir: dir, topicID: d.TopicID, logState: s}
}

// eachLog calls a function for the logs of some partitions, with their states in a manifest, and stores their new states there.
func (d *directory) eachLog(m *manifest, numbers []int, f func(number int, l *logCopy) error) error {
	var g errgroup.Group
	g.SetLimit(8) // they share commits of the file system's journal
	for _, number := range numbers {
		g.Go(func() error {
			l := d.logOf(number, m.Partitions[number])
			err := f(number, l)
			m.Partitions[number] = l.logState
			return err
		})
	}
	return g.Wait()
}

func numbersBetween(from, to int) (numbers []int) {
	for n := from; n < to; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}
