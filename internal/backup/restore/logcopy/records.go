package logcopy

import (
	"bytes"
	"context"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Record is a record of one of Kafka's internal topics.
type Record struct {
	Offset     int64
	Key, Value []byte
	// Late is set if the record is after the cut, or if its transaction wasn't committed by then.
	Late bool
}

// Records calls visit with each committed record, also after the cut. Those of a transaction come when it ends. visit
// may keep them. Unless SkipDamage was called, Records returns an error for damage before the cut.
func (l *Log) Records(ctx context.Context, decided Decided, visit func(Record)) error {
	_, err := l.RecordsFrom(ctx, 0, decided, visit)
	return err
}

// RecordsFrom is like Records, from the batch with an offset on. It returns the records of the transactions that stay open.
func (l *Log) RecordsFrom(ctx context.Context, from int64, decided Decided, visit func(Record)) (pending []Record, _ error) {
	start, err := l.placeOf(from)
	if err != nil {
		return nil, err
	}
	open := map[int64][]Record{}
	d := batch.NewDecoding()
	defer d.Release()
	err = l.walk(ctx, start, len(l.segs), func(at place, w *segment.Walker) (bool, error) {
		if intact(w) && w.Header.LastOffset() < from {
			return true, nil
		}
		late := !l.Includes(w.Segment.Base, at.pos)
		records, marker, err := l.readRecords(w, d, late)
		h := &w.Header
		switch {
		case batch.IsCorruption(err) && (l.rewrite || late):
			clear(open) // it may have been an abort marker
			return true, nil
		case err != nil:
			return false, err
		case h.Attributes.Transactional() && marker == nil:
			open[h.ProducerID] = append(open[h.ProducerID], records...)
			return true, nil
		case marker != nil:
			records = open[h.ProducerID]
			delete(open, h.ProducerID)
			if !marker.Commits() || len(records) == 0 {
				return true, nil
			}
			if late {
				result, err := outcome(marker, h, records[len(records)-1].Late, decided)
				if late = result != Committed; err != nil {
					return false, err
				}
			}
		}
		for _, r := range records {
			r.Late = late
			visit(r)
		}
		return true, nil
	})
	for producer, records := range open {
		if outcome, known := l.Unmarked[producer]; known && outcome == Committed && err == nil {
			for _, r := range records {
				visit(r)
			}
		} else {
			pending = append(pending, records...)
		}
	}
	return pending, err
}

// placeOf returns a place from which a walk gets to an offset.
func (l *Log) placeOf(offset int64) (at place, err error) {
	if offset == 0 {
		return at, nil
	}
	at.segment = sort.Search(len(l.segs), func(i int) bool { return l.segs[i].Next() > offset })
	if at.segment < len(l.segs) {
		at.pos, err = l.segs[at.segment].SeekOffset(offset)
	}
	return at, err
}

// readRecords returns the records of the current batch, or its marker.
func (l *Log) readRecords(w *segment.Walker, d *batch.Decoding, late bool) (records []Record, _ *txn.Marker, _ error) {
	if w.Err != nil {
		return nil, nil, w.Err
	}
	if w.Header.Attributes.Control() {
		marker := txn.ReadMarker(w, d)
		return nil, marker, w.Err
	}
	if err := w.Decode(&d.Decoder, &d.Records); err != nil {
		return nil, nil, err
	}
	var r batch.Record
	for d.Records.Next(&r) {
		if r.Offset >= l.Start {
			records = append(records, Record{r.Offset, bytes.Clone(r.Key), bytes.Clone(r.Value), late})
		}
	}
	if err := d.Records.Err(); err != nil {
		return nil, nil, w.Segment.Corruption(w.Pos, err)
	}
	return records, nil, nil
}

// Create writes a new log with some records. timestamp is in milliseconds since 1970.
func Create(dest Destination, records []Record, timestamp int64) (Result, error) {
	const batchSize = 64 << 10
	w := newWriter(dest, txn.NewProducers(nil, 0), 0)
	defer w.abandon()
	err := w.begin(0)
	for err == nil && len(records) > 0 {
		var b batch.Builder
		for b.Begin(nil, batch.BuilderOptions{}); len(records) > 0 && b.Len() < batchSize; records = records[1:] {
			b.Append(timestamp, records[0].Key, records[0].Value, nil)
		}
		var encoded []byte
		if encoded, err = b.Finish(); err == nil {
			err = w.appendNew(encoded, w.next, 0)
		}
	}
	if err != nil {
		return Result{}, err
	}
	return w.finish(0)
}
