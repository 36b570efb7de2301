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
// If readers get only committed records, it skips markers and the records that they don't get, and
// stops at the readable end.
//
// If damaged batches may have had the record, their error comes with the first intact one, or with the offset −1.
func (p *Log) OffsetForTime(timestamp int64) (record.Location, error) {
	return p.searchTime(timestamp, p.ReadsCommitted())
}

// AnyOffsetForTime is like OffsetForTime, but sees all records and markers, as a broker does.
func (p *Log) AnyOffsetForTime(timestamp int64) (record.Location, error) {
	return p.searchTime(timestamp, false)
}

// timeSearch looks for the first record from the offset start up to end that is at or after a time.
type timeSearch struct {
	*Log
	timestamp, start, end int64
	isCommitted           bool
	// damage is the first that the search has passed.
	damage error
}

func (p *Log) searchTime(timestamp int64, isCommitted bool) (record.Location, error) {
	var search timeSearch
	l, err := Retry(p, func() (record.Location, error) {
		search = timeSearch{Log: p, timestamp: timestamp, start: p.LogStartOffset(), end: p.EndOffset(), isCommitted: isCommitted}
		return search.run()
	})
	if search.damage != nil && errors.Is(err, layout.ErrNoRecord) {
		return record.Location{Offset: -1}, search.damage
	}
	return l, cmp.Or(err, search.damage)
}

func (p *timeSearch) run() (record.Location, error) {
	err := p.CheckOpen()
	if p.isCommitted {
		p.end, err = p.ReadableEnd()
	}
	if err != nil {
		return record.Location{}, err
	}
	for _, s := range p.Segments() {
		if s.Next() <= p.start {
			continue
		}
		newest, err := s.MaxTimestamp()
		if err != nil {
			return record.Location{}, err
		}
		if newest < p.timestamp {
			continue
		}
		l, found, err := p.findTime(s)
		if err == nil && found && l.Offset >= p.end {
			break
		}
		if err != nil || found {
			return l, err
		}
	}
	return record.Location{}, fmt.Errorf("time %d of %s: %w", p.timestamp, p.Name(), layout.ErrNoRecord)
}

// findTime searches one segment.
func (p *timeSearch) findTime(s *segment.Segment) (record.Location, bool, error) {
	batches, rest, err := s.BatchesSince(p.timestamp)
	if err != nil {
		return record.Location{}, false, err
	}
	for _, b := range batches {
		if b.Last < p.start {
			continue
		}
		l, found, err := p.firstSince(s, b.Pos, b.Size)
		if err != nil || found {
			return l, found, err
		}
	}
	return p.scanForTime(s, rest)
}

// scanForTime is like findTime, but reads the batches from a position on.
func (p *timeSearch) scanForTime(s *segment.Segment, pos int64) (record.Location, bool, error) {
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() {
		if w.Err == nil && w.Header.MaxTimestamp < p.timestamp { // a flipped bit must not hide records
			if _, err := w.Verify(); err != nil {
				return record.Location{}, false, err
			}
		}
		if w.Err != nil {
			p.CountCorruption(w.Err)
			p.damage = cmp.Or(p.damage, w.Err)
			continue
		}
		h := &w.Header
		if h.MaxTimestamp < p.timestamp || h.LastOffset() < p.start {
			continue
		}
		l, found, err := p.firstSince(s, w.Pos, h.Size())
		if w.Corrected(err) {
			l, found, err = p.firstSince(s, w.Pos, h.Size())
		}
		if err != nil || found {
			return l, found, err
		}
	}
	return record.Location{}, false, w.IOErr
}

// firstSince returns the first record of a batch that is late enough.
func (p *timeSearch) firstSince(s *segment.Segment, pos int64, size int) (record.Location, bool, error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := s.ReadBatch(d, pos, size); err != nil {
		p.CountCorruption(err)
		return record.Location{}, false, err
	}
	if h := &d.Records.Header; p.isCommitted && h.BaseOffset < p.end {
		if hidden, err := p.hides(s, h); hidden {
			return record.Location{}, false, err
		}
	}
	var r batch.Record
	for d.Records.Next(&r) {
		// Control records count, too: a broker can answer with one.
		if r.Timestamp >= p.timestamp && r.Offset >= p.start {
			return record.NewLocation(s, pos, &d.Records.Header, &r), true, nil
		}
	}
	return record.Location{}, false, nil
}
