package remote

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
)

// A keyLog fills the index of a partition's keys. It implements keys.Log.
//
// As on a disk, it goes on behind an open transaction. Otherwise a program that has written a key would read an older value. A broker
// doesn't filter those records, so the log follows their markers itself.
type keyLog struct {
	p     *Partition
	index *keys.Index
	// truncation is the last one before the index was begun.
	truncation *partition.Truncation
	// The index has all records below next. Beyond that, it has those below unstable that are known to count.
	next, unstable atomic.Int64
	// isDoubtful is set if it may have missed tombstones, or has a record that the log hasn't.
	isDoubtful atomic.Bool

	// The topic's turn guards the rest. open has the records of each transaction without a marker below unstable, by its producer.
	open map[int64]*keys.Index
	// readAt is when the index was last known to be complete, or when it was begun. isNew is set during its first update.
	readAt time.Time
	isNew  bool
	// unconfirmed ends the records that were fetched beyond the last stable offset, and has the leader epoch of the first. The
	// partition doesn't notice if a new leader lacks them.
	unconfirmed *cluster.EpochEnd
}

func newKeyLog(end keyEnd) *keyLog {
	l := &keyLog{p: end.p, truncation: end.truncation, open: map[int64]*keys.Index{}}
	l.index = keys.NewIndex(l, end.p.s.keyBudget)
	return l
}

func (l *keyLog) close() {
	l.index.Close()
	l.forgetOpen()
}

func (l *keyLog) forgetOpen() {
	for _, records := range l.open {
		records.Close()
	}
	clear(l.open)
	l.unstable.Store(0)
}

// isOutdated reports whether the index must be built again.
func (l *keyLog) isOutdated() bool {
	log := l.p.state()
	return l.isDoubtful.Load() || log.truncation != l.truncation || l.unconfirmed != nil && l.unconfirmed.LeaderEpoch != log.epoch
}

// begin begins an update to a last stable offset, which was asked for at a time. The index must not be outdated.
func (l *keyLog) begin(stable int64, asked time.Time) {
	l.isNew = l.readAt.IsZero()
	if l.isNew {
		l.readAt = asked
	}
	if l.unstable.Load() <= stable { // the broker knows how these transactions have ended
		l.forgetOpen()
	}
	if l.unconfirmed != nil && l.unconfirmed.EndOffset <= l.next.Load() {
		l.unconfirmed = nil
	}
}

// LogStartOffset implements keys.Log.
func (l *keyLog) LogStartOffset() int64 { return l.p.state().start }

// IndexedEnd implements keys.Log.
func (l *keyLog) IndexedEnd() (int64, error) { return max(l.next.Load(), l.unstable.Load()), nil }

// from returns the first offset that wasn't read.
func (l *keyLog) from() int64 { return max(l.next.Load(), l.LogStartOffset()) }

// readStable adds the records up to the last stable offset, which was asked for at a time.
func (l *keyLog) readStable(ctx context.Context, end int64, asked time.Time) error {
	read := l.p.readStraight()
	for l.from() < end && !l.isDoubtful.Load() {
		if err := l.readPart(ctx, read); err != nil {
			return err
		}
	}
	l.next.Store(l.from())
	l.readAt = asked
	return nil
}

// readPart adds the records of the next extent.
func (l *keyLog) readPart(ctx context.Context, read readFunc) error {
	from := l.from()
	c, err := l.p.readOn(ctx, read, from)
	if err != nil {
		return err
	}
	defer c.lease.release()
	if c.gapEnd > 0 && !l.isNew && time.Since(l.readAt).Milliseconds() > l.p.topic.settings().DeleteRetentionMs {
		l.isDoubtful.Store(true)
		return nil
	}
	err = l.p.eachBatch(ctx, c.batches, func(recs *batch.Records) error { return l.index.Add(recs, from, c.next) })
	if err == nil {
		l.next.Store(c.next)
	}
	return err
}

// readUnstable adds the records from the last stable offset on, except for those of transactions that aren't committed.
func (l *keyLog) readUnstable(ctx context.Context, end keyEnd) error {
	l.unconfirmed = cmp.Or(l.unconfirmed, &cluster.EpochEnd{LeaderEpoch: l.p.state().epoch})
	for from := max(l.unstable.Load(), end.stable); from < end.high; from = l.unstable.Load() {
		batches, err := l.p.fetchUncommitted(ctx, from, scanBytes)
		if err != nil {
			return err
		}
		l.unconfirmed.EndOffset = max(l.unconfirmed.EndOffset, offsetAfter(batches))
		err = l.p.eachBatch(ctx, batches, func(recs *batch.Records) error {
			if err := l.addUnstable(recs, from); err != nil {
				return err
			}
			l.unstable.Store(recs.Header.NextOffset()) // a marker must not be applied to later records
			return nil
		})
		if err != nil {
			return err
		}
		l.unstable.Store(offsetAfter(batches))
	}
	return nil
}

func (l *keyLog) addUnstable(recs *batch.Records, from int64) error {
	h := &recs.Header
	pending := l.open[h.ProducerID]
	switch {
	case h.Attributes.Control():
		return l.endTransaction(recs, pending)
	case !h.Attributes.Transactional():
		return l.index.Add(recs, from, h.NextOffset())
	case pending == nil:
		pending = keys.NewIndex(l, l.p.s.keyBudget)
		l.open[h.ProducerID] = pending
	}
	return pending.Add(recs, from, h.NextOffset())
}

// endTransaction applies a marker to the records of its producer, which may be nil.
func (l *keyLog) endTransaction(marker *batch.Records, pending *keys.Index) error {
	var r batch.Record
	if pending == nil || !marker.Next(&r) {
		return nil
	}
	outcome, err := batch.ParseControl(r.Key)
	if err == nil && outcome == batch.ControlCommit {
		err = l.index.Merge(pending)
	}
	if err != nil || !outcome.EndTxn() {
		return err
	}
	pending.Close()
	delete(l.open, marker.Header.ProducerID)
	return nil
}

// readOn calls read for an offset that the log has had.
func (p *Partition) readOn(ctx context.Context, read readFunc, offset int64) (extent, error) {
	c, err := read(ctx, offset)
	if err == nil && c.next <= offset {
		err = fmt.Errorf("%s has lost its records from offset %d on: try again: %w", p.Name(), offset, syscall.ESTALE)
	}
	return c, err
}

// eachBatch decodes some batches. It skips the damaged ones if the store does.
func (p *Partition) eachBatch(ctx context.Context, batches []byte, f func(*batch.Records) error) error {
	d := p.s.newDecoding(ctx)
	defer d.Release()
	for h, b := range batch.All(batches) {
		err := d.Decoder.Decode(b, &d.Records)
		if err == nil {
			err = cmp.Or(f(&d.Records), d.Records.Err())
		}
		err = p.damaged(h, err)
		if batch.IsCorruption(err) && p.s.opts.SkipCorrupt {
			p.s.conditions.Report(p.s.opts.Log, slog.LevelError, "damaged batch in "+p.Name(), err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
