package logdir

import (
	"maps"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
)

// cleaned is the cleaner's checkpoint: the offsets up to which it has cleaned the logs. One write of the
// file is for all changes since the last one. If a crash comes first, the cleaner only repeats some work.
type cleaned struct {
	mu locks.Mutex[locks.CleanedMu]
	// offsets has the current offsets, and file those in the file.
	offsets, file map[naming.TopicPartition]int64
	// inDoubt is set if a write has failed, so that the file may have other offsets.
	inDoubt bool
}

// read sets the offsets to those that were read from the file.
func (c *cleaned) read(file map[naming.TopicPartition]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offsets, c.file = map[naming.TopicPartition]int64{}, file
	maps.Copy(c.offsets, file)
}

// forget removes offsets, but not from the file.
func (c *cleaned) forget(which func(naming.TopicPartition, int64) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.offsets, which)
}

// Cleaned returns the offset up to which the cleaner has cleaned a log. ok is false if it never has.
func (d *Dir) Cleaned(tp naming.TopicPartition) (to int64, ok bool) {
	d.cleaned.mu.Lock()
	defer d.cleaned.mu.Unlock()
	to, ok = d.cleaned.offsets[tp]
	return to, ok
}

// SetCleaned sets the offset up to which a log is cleaned. It does nothing if deleted returns true. Otherwise,
// the offset might apply to a later partition with the same name.
func (d *Dir) SetCleaned(tp naming.TopicPartition, to int64, deleted func() bool) {
	d.cleaned.mu.Lock()
	defer d.cleaned.mu.Unlock()
	if deleted() {
		return
	}
	if d.cleaned.offsets == nil {
		d.cleaned.offsets = map[naming.TopicPartition]int64{}
	}
	d.cleaned.offsets[tp] = to
}

// ForgetCleaned removes the offset of a deleted log. WriteCleaned removes it from the file.
func (d *Dir) ForgetCleaned(tp naming.TopicPartition) {
	d.cleaned.mu.Lock()
	defer d.cleaned.mu.Unlock()
	delete(d.cleaned.offsets, tp)
}

// CleanedOnDisk reports whether the cleaner's checkpoint file may have an offset for a partition.
func (d *Dir) CleanedOnDisk(tp naming.TopicPartition) bool {
	d.cleaned.mu.Lock()
	defer d.cleaned.mu.Unlock()
	_, ok := d.cleaned.file[tp]
	return ok || d.cleaned.inDoubt
}

// WriteCleaned writes the cleaner's checkpoint file if it is outdated.
func (d *Dir) WriteCleaned() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	d.cleaned.mu.Lock()
	offsets := maps.Clone(d.cleaned.offsets)
	current := !d.cleaned.inDoubt && maps.Equal(offsets, d.cleaned.file)
	d.cleaned.mu.Unlock()
	if current {
		return nil
	}
	err := d.replaceFile(layout.CleanerFile, layout.AppendOffsets(nil, offsets), keptForDeletion)
	d.cleaned.mu.Lock()
	defer d.cleaned.mu.Unlock()
	d.cleaned.file, d.cleaned.inDoubt = offsets, err != nil
	return err
}
