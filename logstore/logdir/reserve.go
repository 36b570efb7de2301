package logdir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"sync/atomic"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
)

// To delete records or a topic, or to shorten retention, a store must first write: a checkpoint, the marker file or a new
// segment. So a log directory keeps a reserve of some files that records never get. Each is large enough to become any
// file at the root. Such a file is overwritten in place, because space that is given back may be lost: another program
// may take it, or it may count as one of the blocks that only root can use.

const (
	reserveFiles  = 8
	reservePrefix = ".reserve-"
	// keptForDeletion is how many files are left for writes that a deletion can't do without.
	keptForDeletion = reserveFiles / 2
)

// reserve is the state of these files.
type reserve struct {
	// wanted is set by Claim, before the directory is shared.
	wanted bool
	// mu is held while the files are created or used.
	mu locks.Mutex[locks.LogDirReserve]
	// held is the space that each file has, or 0 if one may be missing.
	held atomic.Int64
	// markerBytes is the size of the marker file, and checkpointBytes the most that a checkpoint file can need.
	markerBytes, checkpointBytes atomic.Int64
}

// wantReserve decides whether the directory has a reserve. A mirror keeps room in another way, and a file system
// without a size needs none.
func (d *Dir) wantReserve() { d.reserve.wanted = !d.Mirror && d.disk.Free(d.Path) != math.MaxInt64 }

// fileSize returns the space that each file should have.
func (r *reserve) fileSize() int64 {
	const slack, step = 4 << 10, 8 << 10
	return (r.markerBytes.Load() + r.checkpointBytes.Load() + slack + step - 1) / step * step
}

// CountPartition makes the reserve cover a partition that was added, or with an n of −1, no longer one that was removed.
func (d *Dir) CountPartition(tp naming.TopicPartition, n int64) {
	const numbers = len(" 99999 9223372036854775807\n")
	d.reserve.checkpointBytes.Add(n * int64(len(tp.Topic)+numbers))
}

// reservePath returns the path of a file of the reserve. Brokers, copies and checks ignore temporary files.
func (d *Dir) reservePath(i int) string {
	return filepath.Join(d.Path, fmt.Sprintf("%s%d%s", reservePrefix, i, layout.SuffixTemp))
}

// FillReserve completes the reserve. It returns an error if the disk is too full for that, and then nothing else
// should take space. If the reserve is complete, it costs nothing.
func (d *Dir) FillReserve() error {
	r := &d.reserve
	if !r.wanted || r.held.Load() >= r.fileSize() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return d.fillReserve()
}

// fillReserve is like FillReserve, but the caller must hold mu.
func (d *Dir) fillReserve() error {
	size := d.reserve.fileSize()
	if !d.reserve.wanted || d.reserve.held.Load() >= size {
		return nil
	}
	for i := range reserveFiles {
		err := d.allocate(d.reservePath(i), size)
		if isFull(err) {
			d.NoteFull(0)
			return fmt.Errorf("keep room for deletions in %s: %w", d.Path, err)
		}
		if err != nil { // no reason to refuse records
			d.log.Warn("can't keep room for deletions, they may fail on a full disk", slog.String("log-dir", d.Path), slog.Any("cause", err))
			break
		}
	}
	d.reserve.held.Store(size)
	return nil
}

// allocate gives a file some bytes of the disk. After an error, a file that was missing still is.
func (d *Dir) allocate(path string, size int64) error {
	_, missing := d.disk.Stat(path)
	f, err := d.disk.Create(path)
	if err != nil {
		return err
	}
	// The file stays empty, so nothing is written, and a copy of the directory is no larger.
	err = system.Allocate(f.Fd(), size)
	if err != nil && !isFull(err) { // not all file systems can do that
		noise := make([]byte, size)
		_, _ = rand.Read(noise) // never fails; zeros might be compressed
		_, err = f.WriteAt(noise, 0)
	}
	err = errors.Join(err, f.Close())
	if err != nil && missing != nil {
		return errors.Join(err, d.disk.Remove(path))
	}
	return err
}

// spares returns the files that the reserve has now.
func (d *Dir) spares() (paths []string) {
	for i := range reserveFiles {
		if _, err := d.disk.Stat(d.reservePath(i)); err == nil {
			paths = append(paths, d.reservePath(i))
		}
	}
	return paths
}

// withReserve calls write. While the disk is too full for it, withReserve passes a file of the reserve to spend, and
// calls write again. It keeps some of the files. Appends wait meanwhile, so that they don't take the space.
func (d *Dir) withReserve(keep int, spend func(path string) error, write func() error) error {
	err := write()
	if !isFull(err) {
		return err
	}
	d.NoteFull(0)
	if !d.reserve.wanted {
		return err
	}
	d.reserve.mu.Lock()
	defer d.reserve.mu.Unlock()
	d.reserve.held.Store(0)
	for spares := d.spares(); isFull(err) && len(spares) > keep; spares = spares[1:] {
		if failed := spend(spares[0]); failed != nil {
			return errors.Join(err, failed)
		}
		err = write()
	}
	_ = d.fillReserve() // as far as there is room; the next append does the rest
	return err
}

// UseReserve calls change, which needs a few inodes or blocks in order to delete something. While the disk is too full
// for it, UseReserve gives back a part of the reserve, and calls it again. change must not use the reserve itself.
func (d *Dir) UseReserve(change func() error) error {
	const forRootFiles = 2
	return d.withReserve(forRootFiles, d.disk.Remove, change)
}

// replaceFile replaces a file at the root. On a full disk, it takes a file of the reserve if that has more than keep.
func (d *Dir) replaceFile(name string, content []byte, keep int) error {
	if err := d.CheckWritable(); err != nil { // the file would end up in an empty mount point, or in another store
		return err
	}
	path := filepath.Join(d.Path, name)
	asTemporary := func(spare string) error {
		err := d.disk.Rename(spare, path+layout.SuffixTemp)
		if isFull(err) {
			return d.disk.Remove(spare) // the directory itself needs the space
		}
		if err != nil {
			return err
		}
		return d.disk.SyncDir(d.Path) // after a crash, the new file must not be in the reserve as well
	}
	return d.withReserve(keep, asTemporary, func() error { return layout.ReplaceFile(d.disk, path, content) })
}

// CheckRoomForMarker returns an error wrapping ENOSPC if the marker file can't grow by some bytes, not even with the
// reserve.
func (d *Dir) CheckRoomForMarker(more int64) error {
	size := d.reserve.markerBytes.Load() + more
	if size <= d.reserve.fileSize() && len(d.spares()) > 0 {
		return nil
	}
	return d.checkFree(size)
}
