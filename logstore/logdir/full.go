package logdir

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/logstore/layout"
)

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// A disk is full if it can't take leastRoom bytes, or the last write that failed, up to mostRoom.
const leastRoom, mostRoom = 64 << 10, 2 << 20

// fullness is what is known of a full disk.
type fullness struct {
	// lacks is how many bytes must fit until the disk is no longer full. It is 0 if it isn't known to be full.
	lacks atomic.Int64
	// seen is when it was last full, or nil.
	seen atomic.Pointer[time.Time]
}

// NoteFull records that the disk had no room for some bytes. A mirror reports that itself.
func (d *Dir) NoteFull(size int64) {
	if d.Mirror {
		return
	}
	d.full.seen.Store(new(time.Now()))
	if d.full.lacks.Swap(min(max(size, d.full.lacks.Load(), leastRoom), mostRoom)) == 0 {
		d.log.Warn("the disk is full: delete records or a topic, or shorten retention", slog.String("log-dir", d.Path))
	}
}

// noteWritten records that a write has succeeded. That may have been in the last free block.
func (d *Dir) noteWritten() {
	if lacks := d.full.lacks.Load(); lacks > leastRoom {
		d.full.lacks.CompareAndSwap(lacks, leastRoom)
	}
}

// Full reports whether the disk of one of our own directories is too full for records. If in doubt, it tries to get some
// space. The free space alone doesn't tell: it leaves out quotas and inodes, and has blocks that ext4 keeps even from root.
func (d *Dir) Full() bool {
	const plenty = 64 << 20
	if !d.Own || d.Mirror || d.full.lacks.Load() == 0 && d.disk.Free(d.Path) >= plenty {
		return false
	}
	d.reserve.mu.Lock()
	defer d.reserve.mu.Unlock()
	if d.lock == nil {
		return false // the store is closed
	}
	if d.fillReserve() != nil || isFull(d.tryRoom(max(d.full.lacks.Load(), leastRoom))) {
		d.NoteFull(0)
		return true
	}
	if d.full.lacks.Swap(0) != 0 {
		d.log.Info("the disk has room again", slog.String("log-dir", d.Path))
	}
	return false
}

// tryRoom takes some bytes of the disk, and gives them back.
func (d *Dir) tryRoom(size int64) error {
	path := filepath.Join(d.Path, ".room"+layout.SuffixTemp)
	err := d.allocate(path, size)
	return errors.Join(err, layout.IgnoreMissing(d.disk.Remove(path)))
}

// RecentlyFull reports whether the disk is full, or was so a few minutes ago. Then deletions should free their space
// at once, and not only the first of several.
func (d *Dir) RecentlyFull() bool {
	const recent = 10 * time.Minute
	seen := d.full.seen.Load()
	return seen != nil && time.Since(*seen) < recent || d.Full()
}

// CheckRoom returns an error wrapping ENOSPC if the directory has less than size bytes free.
func (d *Dir) CheckRoom(size int64) error {
	if err := d.FillReserve(); err != nil {
		return err
	}
	return d.checkFree(size)
}

func (d *Dir) checkFree(size int64) error {
	if free := d.disk.Free(d.Path); free < size {
		d.NoteFull(size)
		return fmt.Errorf("%s has %d bytes free, but %d are needed: %w", d.Path, free, size, unix.ENOSPC)
	}
	return nil
}
