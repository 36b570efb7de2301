package logcopy

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// Sequel says where the next selection goes on, once the log has grown.
type Sequel struct {
	// End is the offset from which on no record was selected. After is the offset after the last record that was, or a
	// later one if no transaction is open.
	End   int64 `json:"end"`
	After int64 `json:"after"`
	// Open has the first offset of each producer's transaction that was left out because it is open at End.
	Open map[int64]int64 `json:"open,omitempty"`
	// Witness is nil if the log had no record just before End.
	Witness *Witness `json:"witness,omitempty"`
}

// Witness describes a record or a marker. A log that has another one at its offset was truncated, or is another log.
type Witness struct {
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leaderEpoch"`
	Sum         uint32 `json:"sum"`
}

// These are returned by CheckSequel.
var (
	ErrShorter      = errors.New("has become shorter")
	ErrOtherRecords = errors.New("has other records than before")
)

// extent returns the offsets that follow, up to an end.
func (s *Sequel) extent(end int64) Extent {
	e := Extent{Start: s.End, End: end, Fresh: s.End, Late: s.Open}
	for _, first := range s.Open {
		e.Start = min(e.Start, first)
	}
	return e
}

// HasPassed reports whether a selected record follows the start of an open transaction.
func (s *Sequel) HasPassed() bool { return s.extent(0).Start < s.After }

// SequelAt returns the sequel of all records before an offset.
func (l *Log) SequelAt(ctx context.Context, end int64) (s Sequel, err error) {
	s = Sequel{End: end, After: end}
	s.Witness, err = l.witnessUpTo(ctx, end-1)
	return s, err
}

// setSequel sets Sequel. open has the transactions that are left out.
func (c *Selection) setSequel(ctx context.Context, open map[int64]*transaction) (err error) {
	c.Sequel, err = c.log.SequelAt(ctx, c.End)
	c.Sequel.After = max(c.after, c.Fresh)
	c.Sequel.Open = map[int64]int64{}
	for producer, t := range open {
		c.Sequel.Open[producer] = max(t.first, c.Start)
	}
	return err
}

// witnessUpTo describes the last record up to an offset in the batch with that offset. It returns nil if there is none.
func (l *Log) witnessUpTo(ctx context.Context, offset int64) (found *Witness, _ error) {
	if offset < l.Start {
		return nil, nil
	}
	d := batch.NewDecoding()
	defer d.Release()
	one := Selection{Extent: Extent{End: offset + 1}, log: l}
	err := one.walk(ctx, offset, func(w *segment.Walker) (bool, error) {
		if !intact(w) {
			return true, nil
		}
		return false, (&Batch{&w.Header, w, d, l.Start, offset + 1}).Records(func(r *batch.Record) bool {
			found = &Witness{Offset: r.Offset, LeaderEpoch: w.Header.PartitionLeaderEpoch, Sum: sumOf(r)}
			return true
		})
	})
	if batch.IsCorruption(err) {
		return nil, nil // whoever needs the record reports that
	}
	return found, err
}

func sumOf(r *batch.Record) uint32 {
	sum := crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, uint64(r.Timestamp)))
	sum = crc32.Update(sum, crc32.IEEETable, r.Key)
	return crc32.Update(sum, crc32.IEEETable, r.Value)
}

// CheckSequel returns ErrShorter or ErrOtherRecords unless the log continues the one from which a sequel is. If compacted is
// set, records may be missing.
func (l *Log) CheckSequel(ctx context.Context, s *Sequel, compacted bool) error {
	if l.End < s.End && s.Witness != nil && l.hasLaterEpochAt(&Witness{Offset: l.End - 1, LeaderEpoch: s.Witness.LeaderEpoch}) {
		return fmt.Errorf("%w at offset %d", ErrOtherRecords, l.End-1)
	}
	if l.End < s.End {
		return fmt.Errorf("%w: it ends at offset %d instead of %d", ErrShorter, l.End, s.End)
	}
	if s.Witness == nil || s.Witness.Offset < l.Start {
		return nil
	}
	now, err := l.witnessUpTo(ctx, s.Witness.Offset)
	if err != nil {
		return err
	}
	same := now != nil && *now == *s.Witness
	if now == nil || now.Offset != s.Witness.Offset {
		same = (compacted || l.rewrite) && !l.hasLaterEpochAt(s.Witness)
	}
	if !same {
		return fmt.Errorf("%w at offset %d", ErrOtherRecords, s.Witness.Offset)
	}
	return nil
}

// hasLaterEpochAt reports whether a later leader has written the offset of a witness.
func (l *Log) hasLaterEpochAt(w *Witness) bool {
	for _, e := range l.epochs {
		if w.LeaderEpoch >= 0 && e.Epoch > w.LeaderEpoch && e.StartOffset <= w.Offset {
			return true
		}
	}
	return false
}

// isOld reports whether an earlier selection has dealt with a batch.
func (c *Selection) isOld(h *batch.Header) bool {
	if h.LastOffset() >= c.Fresh {
		return false
	}
	first, late := c.Late[h.ProducerID]
	return !late || !h.Attributes.Transactional() || h.LastOffset() < first
}
