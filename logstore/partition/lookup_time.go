package partition

import (
	"cmp"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/segment"
)

// OffsetForTime returns the first record, in the order of offsets, whose timestamp is at or after a
// time in milliseconds since 1970, like Kafka's offsetsForTimes
// (UnifiedLog.fetchOffsetByTimestamp). It returns ErrNoRecord if there is none.
//
// If readers get only committed records, it skips markers and records of aborted transactions, and
// stops at the last stable offset.
//
// If damaged batches may have had the record, their error comes with the first intact one, or with the offset −1.
func (p *Log) OffsetForTime(timestamp int64) (record.Location, error) {
	var damage error
	l, err := Retry(p, func() (record.Location, error) {
		damage = nil
		return p.offsetForTime(timestamp, &damage)
	})
	if damage != nil && errors.Is(err, layout.ErrNoRecord) {
		return record.Location{Offset: -1}, damage
	}
	return l, cmp.Or(err, damage)
}

func (p *Log) offsetForTime(timestamp int64, damage *error) (record.Location, error) {
	start := p.LogStartOffset()
	end, err := p.ReadableEnd()
	if err != nil {
		return record.Location{}, err
	}
	for _, s := range p.Segments() {
		if s.Next() <= start {
			continue
		}
		newest, err := s.MaxTimestamp()
		if err != nil {
			return record.Location{}, err
		}
		if newest < timestamp {
			continue
		}
		l, found, err := p.findTime(s, timestamp, start, damage)
		if err == nil && found && l.Offset >= end {
			break
		}
		if err != nil || found {
			return l, err
		}
	}
	return record.Location{}, fmt.Errorf("time %d of %s: %w", timestamp, p.Name(), layout.ErrNoRecord)
}

// findTime is like OffsetForTime, but searches one segment, from an offset on. It notes the first damage that it passes.
func (p *Log) findTime(s *segment.Segment, timestamp, start int64, damage *error) (record.Location, bool, error) {
	batches, rest, err := s.BatchesSince(timestamp)
	if err != nil {
		return record.Location{}, false, err
	}
	for _, b := range batches {
		if b.Last < start {
			continue
		}
		l, found, err := p.firstSince(s, b.Pos, b.Size, timestamp, start)
		if err != nil || found {
			return l, found, err
		}
	}
	return p.scanForTime(s, rest, timestamp, start, damage)
}

// scanForTime is like findTime, but reads the batches from a position on.
func (p *Log) scanForTime(s *segment.Segment, pos, timestamp, start int64, damage *error) (record.Location, bool, error) {
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() {
		if w.Err == nil && w.Header.MaxTimestamp < timestamp { // a flipped bit must not hide records
			if _, err := w.Verify(); err != nil {
				return record.Location{}, false, err
			}
		}
		if w.Err != nil {
			p.CountCorruption(w.Err)
			*damage = cmp.Or(*damage, w.Err)
			continue
		}
		h := &w.Header
		if h.MaxTimestamp < timestamp || h.LastOffset() < start {
			continue
		}
		l, found, err := p.firstSince(s, w.Pos, h.Size(), timestamp, start)
		if w.Corrected(err) {
			l, found, err = p.firstSince(s, w.Pos, h.Size(), timestamp, start)
		}
		if err != nil || found {
			return l, found, err
		}
	}
	return record.Location{}, false, w.IOErr
}

// firstSince returns the first record of a batch that is at or after a time and an offset.
func (p *Log) firstSince(s *segment.Segment, pos int64, size int, timestamp, start int64) (record.Location, bool, error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := s.ReadBatch(d, pos, size); err != nil {
		p.CountCorruption(err)
		return record.Location{}, false, err
	}
	if p.ReadsCommitted() {
		if hidden, err := p.HiddenIn(s, &d.Records.Header); hidden {
			return record.Location{}, false, err
		}
	}
	var r batch.Record
	for d.Records.Next(&r) {
		// Control records count, too: a broker can answer with one.
		if r.Timestamp >= timestamp && r.Offset >= start {
			return record.NewLocation(s, pos, &d.Records.Header, &r), true, nil
		}
	}
	return record.Location{}, false, nil
}
