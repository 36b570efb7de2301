package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// Checkpoints contains the recovery points and log start offsets of the checkpoint files. It is
// immutable: new checkpoints replace it.
type Checkpoints struct {
	RecoveryPoints, LogStarts map[naming.TopicPartition]int64
}

// Checkpoints returns the current checkpoints.
func (d *Dir) Checkpoints() *Checkpoints {
	if c := d.checkpoints.Load(); c != nil {
		return c
	}
	return &Checkpoints{}
}

// ReadCheckpoints reads the checkpoint files. If it can't read one, it treats the file as empty.
// For each file, it calls report with the path and the error, or with nil. ReadCheckpoints also finds
// out whether the last shutdown was clean.
func (d *Dir) ReadCheckpoints(report func(path string, err error)) error {
	read := func(name string) map[naming.TopicPartition]int64 {
		offsets, err := d.readOffsets(name)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		report(filepath.Join(d.Path, name), err)
		return offsets
	}
	d.checkpoints.Store(&Checkpoints{RecoveryPoints: read(layout.RecoveryPointFile), LogStarts: read(layout.LogStartFile)})
	d.cleaned.read(read(layout.CleanerFile))
	_, err := d.disk.Stat(filepath.Join(d.Path, layout.CleanShutdownFile))
	d.Clean.Store(err == nil)
	return layout.IgnoreMissing(err)
}

func (d *Dir) readOffsets(name string) (map[naming.TopicPartition]int64, error) {
	file, err := layout.ReadFile(d.disk, filepath.Join(d.Path, name))
	if err != nil {
		return nil, err
	}
	return layout.ParseOffsets(file)
}

// ReadRecoveryPoint returns the recovery point that the checkpoint file has now. A broker may have
// written it since ReadCheckpoints was called.
func (d *Dir) ReadRecoveryPoint(tp naming.TopicPartition) (int64, error) {
	offsets, err := d.readOffsets(layout.RecoveryPointFile)
	if err = layout.IgnoreMissing(err); err != nil {
		return 0, fmt.Errorf("read the recovery point of %s: %w", tp, err)
	}
	return offsets[tp], nil
}

// ForgetUnknown removes the offsets of all partitions for which known returns false. They belong to deleted
// partitions, and must not apply to later ones with the same name. Call it before the logs are opened.
func (d *Dir) ForgetUnknown(known func(naming.TopicPartition) bool) {
	unknown := func(tp naming.TopicPartition, _ int64) bool { return !known(tp) }
	c := d.Checkpoints()
	maps.DeleteFunc(c.RecoveryPoints, unknown)
	maps.DeleteFunc(c.LogStarts, unknown)
	d.cleaned.forget(unknown)
}

// WriteCheckpoints writes the recovery points and the log start offsets, which collect adds to empty
// checkpoints. One write is for all calls that began before its offsets were collected. A file that has these
// offsets isn't written again.
func (d *Dir) WriteCheckpoints(collect func(*Checkpoints)) error {
	call := d.calls.Add(1)
	d.writing.Lock()
	defer d.writing.Unlock()
	if call <= d.written {
		return nil
	}
	written := d.calls.Load()
	c := &Checkpoints{RecoveryPoints: map[naming.TopicPartition]int64{}, LogStarts: map[naming.TopicPartition]int64{}}
	collect(c)
	known, err := d.Checkpoints(), error(nil)
	keep := keptForDeletion
	if raisesLogStart(known, c) {
		keep = 0
	}
	if !d.filesMatch || !maps.Equal(known.RecoveryPoints, c.RecoveryPoints) {
		err = d.replaceFile(layout.RecoveryPointFile, layout.AppendOffsets(nil, c.RecoveryPoints), keep)
	}
	if err == nil && (!d.filesMatch || !maps.Equal(known.LogStarts, c.LogStarts)) {
		err = d.replaceFile(layout.LogStartFile, layout.AppendOffsets(nil, c.LogStarts), keep)
	}
	d.filesMatch = err == nil
	if err == nil {
		d.written = written
		d.checkpoints.Store(c)
	}
	return err
}

// raisesLogStart reports whether new checkpoints delete records.
func raisesLogStart(old, next *Checkpoints) bool {
	for tp, start := range next.LogStarts {
		if start > old.LogStarts[tp] {
			return true
		}
	}
	return false
}

// MayContain reports whether the checkpoint files may contain a recovery point or a log start
// offset of a partition.
func (d *Dir) MayContain(tp naming.TopicPartition) bool {
	d.writing.Lock()
	defer d.writing.Unlock()
	c := d.Checkpoints()
	return !d.filesMatch || c.RecoveryPoints[tp] != 0 || c.LogStarts[tp] != 0
}
