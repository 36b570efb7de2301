package aside

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// repair completes a change that was committed, or removes the drafts of one that wasn't.
func (d *directory) repair() error {
	if !d.unsure {
		return nil
	}
	d.gate.Lock()
	defer d.gate.Unlock()
	// A process may have been killed before it synced the name of a manifest.
	if err := d.store.Disk().SyncDir(d.path); err != nil {
		return err
	}
	next, err := readManifest(d.store.Disk(), manifestPath(d.path)+draftSuffix)
	switch {
	case err == nil:
		err = d.publish(next, numbersBetween(0, len(next.Partitions)))
	case errors.Is(err, fs.ErrNotExist):
		err = d.read()
	}
	if err != nil {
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
	committed := false
	if err == nil {
		committed, err = d.commit(next, changed)
	}
	if !committed {
		_ = d.repair() // to free the room; the next call tries again
	}
	return err
}

// commit writes the draft of a manifest, and then completes the change.
func (d *directory) commit(next manifest, changed []int) (committed bool, _ error) {
	d.gate.Lock()
	defer d.gate.Unlock()
	if err := next.write(d.store.Disk(), manifestPath(d.path)+draftSuffix); err != nil {
		return false, err
	}
	if err := d.publish(next, changed); err != nil {
		return true, err
	}
	return true, d.tidy(changed)
}

// publish publishes the drafts of some partitions, and then that of the manifest.
func (d *directory) publish(next manifest, numbers []int) error {
	_ = d.releaseTails() // a full disk must not stop what needs no room
	err := d.eachLog(&next, numbers, func(_ int, l *logCopy) error { return l.publish() })
	if err != nil {
		return err
	}
	_ = d.writeCheckpoints(next) // readers need the new log starts first; tidy returns the error
	path := manifestPath(d.path)
	if err := d.store.Disk().Rename(path+draftSuffix, path); err != nil {
		return err
	}
	d.use(next)
	return d.store.Disk().SyncDir(d.path)
}

// releaseTails lowers the recovery points to the tails. Between two drafts, a log may lack the markers that its tail had.
func (d *directory) releaseTails() error {
	points := map[naming.TopicPartition]int64{}
	for number, s := range d.Partitions {
		if len(s.Spans) > 0 {
			points[d.partition(number)] = s.Whole
		}
	}
	return d.replaceFile(layout.RecoveryPointFile, layout.AppendOffsets(nil, points))
}

// tidy writes the checkpoints, and removes what the manifest doesn't name from the logs of some partitions. On a full
// disk, that may make the room for the checkpoints.
func (d *directory) tidy(numbers []int) error {
	written := d.writeCheckpoints(d.manifest)
	err := d.eachLog(&d.manifest, numbers, func(_ int, l *logCopy) error { return l.tidy() })
	if err == nil && written != nil {
		err = d.writeCheckpoints(d.manifest)
	}
	d.unsure = err != nil
	return err
}

func (d *directory) writeCheckpoints(m manifest) error {
	starts := map[naming.TopicPartition]int64{}
	ends := map[naming.TopicPartition]int64{}
	cleaned := map[naming.TopicPartition]int64{}
	for number, s := range m.Partitions {
		if len(s.Spans) == 0 {
			continue
		}
		tp := d.partition(number)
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
