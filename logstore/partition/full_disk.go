package partition

import (
	"errors"
	"log/slog"

	"golang.org/x/sys/unix"

	"klogfs/logstore/segment"
)

// IsFull reports whether an error means that the disk or the quota is full.
func IsFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// writeIfRoom is like writeBatches, but leaves the reserve of the log directory alone. If the disk is full, the files
// of deleted segments go first.
func (p *Log) writeIfRoom(data []byte, batches []segment.Batch, now int64, written func()) (done int, err error) {
	for {
		err = p.Dir.FillReserve()
		if err == nil {
			done, err = p.writeBatches(data, batches, now, written)
		}
		if !IsFull(err) {
			return done, err
		}
		p.Dir.NoteFull(int64(len(data)))
		freed := p.Shared.removeDelayed()
		if !freed || done > 0 || errors.Is(err, segment.ErrPartlyWritten) {
			return done, err
		}
	}
}

// removeDelayed deletes the files of all logs that wait for file.delete.delay.ms. It reports whether there were any.
func (e *Env) removeDelayed() (found bool) {
	for log := range e.delayed.Range {
		e.delayed.Delete(log)
		log.(*Log).removeDeleted()
		found = true
	}
	return found
}

// isWorthRolling reports whether all records of the active segment are below an offset, and its space is needed. A
// broker would keep such a segment until retention deletes it.
func (p *Log) isWorthRolling(start int64) bool {
	size := p.active().Size()
	if p.Env.Mirror || size == 0 || start != p.EndOffset() {
		return false
	}
	const noticeable = 1000 // a part of the free space
	return size > p.Env.Disk.Free(p.Dir.Path)/noticeable || p.Dir.RecentlyFull()
}

// rollToDelete is like rollAt, for a caller that deletes the active segment next. It works on a full disk.
func (p *Log) rollToDelete(end int64) (int64, error) {
	return p.rollWith(end, func() error {
		err := p.cutTornTail()
		if IsFull(err) {
			err = p.dropTornTail()
		}
		if err != nil {
			return err
		}
		return p.Dir.UseReserve(p.rollLocked)
	})
}

// dropTornTail is like cutTornTail, but doesn't save the bytes. The caller must hold mu.
func (p *Log) dropTornTail() error {
	s := p.active()
	if err := s.Trim(); err != nil {
		return err
	}
	p.Env.Log.Warn("no room to save the incomplete end of the log, deleting it with its segment",
		slog.Int64("segment", s.Base), slog.Int64("bytes", p.tornSize-s.Size()))
	p.tornSize = 0
	return nil
}
