package partition

import (
	"errors"
	"log/slog"
	"math"
	"time"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// AppendBatches appends the record batches in data, which follow each other without gaps. It sets
// their offsets, their leader epoch and, for LogAppendTime, their timestamps in data. It returns
// how many batches it has appended: all or, with an error, those that were written to segments
// before the error.
func (p *Log) AppendBatches(data []byte, batches []segment.Batch, now int64) (int, error) {
	return p.AppendBatchesAt(-1, data, batches, now)
}

// AppendBatchesAt is like AppendBatches, but returns ErrEndMoved unless the log ends at an offset. −1 stands for any offset.
func (p *Log) AppendBatchesAt(offset int64, data []byte, batches []segment.Batch, now int64) (int, error) {
	var done int
	err := p.appending(func() (err error) {
		if offset != -1 && offset != p.EndOffset() {
			return ErrEndMoved
		}
		done, err = p.appendLocked(data, batches, now, func() {})
		return err
	})
	if done > 0 {
		p.noteRecord()
	}
	return done, err
}

// noteRecord is called after records were appended.
func (p *Log) noteRecord() {
	if !p.gotRecord.Load() && p.Shared.AfterFirstRecord != nil {
		p.Shared.AfterFirstRecord(p)
		p.gotRecord.Store(true)
	}
}

// appending calls a function with mu held, and then syncs the log if flush.messages says so. Others append during that
// sync, and share the next one.
func (p *Log) appending(write func() error) error {
	if err := p.admit(); err != nil {
		return err
	}
	due, err := func() (bool, error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		err := write()
		return err == nil && p.isFlushDue(), err
	}()
	if due {
		return p.Sync()
	}
	return err
}

// appendLocked is like AppendBatches, but doesn't sync, and the caller must hold mu. It calls written after each
// write, before readers see the new records.
func (p *Log) appendLocked(data []byte, batches []segment.Batch, now int64, written func()) (int, error) {
	if err := p.checkWritable(); err != nil {
		return 0, err
	}
	if err := p.checkFilesToAppend(now); err != nil {
		return 0, err
	}
	done, err := p.writeIfRoom(data, batches, now, written)
	if !errors.Is(err, ErrOffline) {
		p.Dir.RecordWriteResult(err)
	}
	if err == nil {
		p.scheduleFlush()
	}
	return done, err
}

// writeBatches writes batches to the active segment, and rolls the log when necessary.
func (p *Log) writeBatches(data []byte, batches []segment.Batch, now int64, written func()) (done int, err error) {
	if err := p.cutTornTail(); err != nil {
		return 0, err
	}
	for done < len(batches) {
		n, size := p.active().Fit(batches[done:], now)
		if n == 0 {
			if err := p.rollLocked(); err != nil {
				return done, err
			}
			continue
		}
		if err := p.write(data[:size], batches[done:done+n], now, written); err != nil {
			return done, err
		}
		data = data[size:]
		done += n
	}
	return done, nil
}

// scheduleFlush syncs the log after flush.ms, unless that is scheduled already.
func (p *Log) scheduleFlush() {
	ms := p.Env.Config.Load().FlushMs
	if ms > math.MaxInt64/int64(time.Millisecond) || p.flushScheduled {
		return
	}
	p.flushScheduled = true
	time.AfterFunc(time.Duration(ms)*time.Millisecond, func() {
		p.mu.Lock()
		p.flushScheduled = false
		p.mu.Unlock()
		if p.Shared.Closed.Load() {
			return // Close syncs the log
		}
		if err := p.Sync(); err != nil && !errors.Is(err, layout.ErrDeleted) {
			p.Env.Log.Error("can't flush the log after flush.ms", slog.Any("cause", err))
		}
	})
}

// write appends batches to the active segment with one write. If it returns an error, the log is
// unchanged.
func (p *Log) write(data []byte, batches []segment.Batch, now int64, written func()) error {
	s := p.active()
	p.assignEpoch()
	p.assign(data, batches, now)
	p.saveEpoch()
	pos := s.Size()
	if err := p.writeActive(data, batches, written); err != nil {
		return err
	}
	for _, b := range batches {
		p.unflushed += b.Records
	}
	p.observer.Appended(s, pos, batches)
	p.notifyChange()
	return nil
}

// writeActive writes batches that have their offsets to the active segment. It calls written before it raises the
// end offset.
func (p *Log) writeActive(data []byte, batches []segment.Batch, written func()) error {
	s := p.active()
	p.untouched = false
	if err := s.Append(data, batches); err != nil {
		if errors.Is(err, segment.ErrPartlyWritten) {
			p.setOffline(err)
		}
		return err
	}
	written()
	p.end.Store(s.Next())
	p.added.Add(int64(len(data)))
	p.Shared.Appended.recordAppend(batches, len(data))
	return nil
}

// assign sets what the leader of a log decides: the offsets, the leader epoch and the append time.
func (p *Log) assign(data []byte, batches []segment.Batch, now int64) {
	appendTime := p.Env.Config.Load().TimestampType == batch.LogAppendTime
	offset := p.end.Load()
	for i := range batches {
		b := &batches[i]
		raw := data[:b.Size]
		batch.SetBaseOffset(raw, offset)
		batch.SetPartitionLeaderEpoch(raw, p.leaderEpoch())
		if appendTime {
			batch.SetLogAppendTime(raw, now)
			b.MaxTimestamp = now
		}
		b.CRC = batch.StatedCRC(raw)
		offset += b.Records
		data = data[b.Size:]
	}
}

// setOffline makes the partition refuse writes until it is opened again.
func (p *Log) setOffline(cause error) {
	p.offlineCause.CompareAndSwap(nil, &cause)
	p.announceOffline(cause)
}

func (p *Log) announceOffline(cause error) {
	if p.Shared.WentOffline != nil {
		p.Shared.WentOffline()
	}
	p.Env.Log.Error("partition is offline", slog.Any("cause", cause))
}

// isFlushDue reports whether the caller must sync the log, and then counts anew. With flush.messages=1, that is so even
// for a duplicate, whose original may still wait for its sync. The caller must hold mu.
func (p *Log) isFlushDue() bool {
	if max(p.unflushed, 1) < p.Env.Config.Load().FlushMessages {
		return false
	}
	p.unflushed = 0
	return true
}
