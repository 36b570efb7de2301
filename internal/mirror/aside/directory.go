package aside

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// directory has the records of a topic that were deleted early.
//
// A change first writes the logs, in a way that can be undone, and then replaces the manifest. The logs and the checkpoints
// can always be made to agree with the manifest again.
type directory struct {
	store *logstore.Mirror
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
	_, err := d.store.Disk().Stat(filepath.Join(d.path, layout.DeletedRecordsFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// create writes the manifest first, so that nobody takes the directory for that of a deleted topic.
func (d *directory) create() error {
	disk := d.store.Disk()
	if err := d.store.CheckRoom(0); err != nil {
		return err
	}
	if err := disk.Mkdir(d.path); err != nil {
		return err
	}
	if err := errors.Join(d.write(disk, d.path), disk.SyncDir(d.store.Dir())); err != nil {
		return errors.Join(err, layout.RemoveAll(disk, d.path))
	}
	return nil
}

func (d *directory) read() error {
	m, err := readManifest(d.store.Disk(), d.path)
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

// logOf returns the log of a partition in some state.
func (d *directory) logOf(number int, s logState) *logCopy {
	tp := layout.TopicPartition{Topic: d.Topic, Partition: int32(number)}
	return &logCopy{store: d.store, disk: d.store.Disk(), dir: filepath.Join(d.path, tp.String()), topicID: d.TopicID, logState: s}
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

// repair makes the logs and the checkpoints agree with the manifest on the disk, if they may not.
func (d *directory) repair() error {
	if !d.unsure {
		return nil
	}
	if err := d.read(); err != nil {
		return err
	}
	// The manifest may be from a process that was killed before it synced the name.
	if err := d.store.Disk().SyncDir(d.path); err != nil {
		return err
	}
	return d.tidy(numbersBetween(0, len(d.Partitions)))
}

// change calls a function that changes a copy of the manifest, and the logs of the partitions whose numbers it returns.
func (d *directory) change(f func(next *manifest) (changed []int, _ error)) error {
	if err := d.repair(); err != nil {
		return err
	}
	next := d.manifest
	next.Partitions = slices.Clone(d.Partitions)
	d.unsure = true
	changed, err := f(&next)
	if err == nil {
		err = next.write(d.store.Disk(), d.path)
	}
	if err != nil {
		_ = d.repair() // so that readers see the old state; the next call tries again
		return err
	}
	d.use(next)
	return d.tidy(changed)
}

// tidy writes the checkpoints, and removes what the manifest doesn't name from the logs of some partitions. On a full
// disk, that may make the room for the checkpoints.
func (d *directory) tidy(numbers []int) error {
	written := d.writeCheckpoints()
	err := d.eachLog(&d.manifest, numbers, func(_ int, l *logCopy) error { return l.tidy() })
	if err == nil && written != nil {
		err = d.writeCheckpoints()
	}
	d.unsure = err != nil
	return err
}

func (d *directory) writeCheckpoints() error {
	starts := map[layout.TopicPartition]int64{}
	ends := map[layout.TopicPartition]int64{}
	cleaned := map[layout.TopicPartition]int64{}
	for number, s := range d.Partitions {
		if len(s.Spans) == 0 {
			continue
		}
		tp := layout.TopicPartition{Topic: d.Topic, Partition: int32(number)}
		starts[tp] = s.Spans[0].From
		ends[tp] = s.End
		if s.Gaps {
			cleaned[tp] = s.End
		}
	}
	return errors.Join(
		d.replaceFile(layout.LogStartFile, layout.AppendOffsets(nil, starts)),
		d.replaceFile(layout.RecoveryPointFile, layout.AppendOffsets(nil, ends)),
		d.replaceFile(layout.CleanerFile, layout.AppendOffsets(nil, cleaned)))
}

func (d *directory) replaceFile(name string, content []byte) error {
	return layout.ReplaceFile(d.store.Disk(), filepath.Join(d.path, name), content)
}
