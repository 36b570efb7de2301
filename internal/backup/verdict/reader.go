package verdict

import (
	"sort"

	"klogfs/batch"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// reader finds batches and records in a log of the backup, at offsets that never decrease. It skips damage, which the
// check of the files reports.
type reader struct {
	log *partition.Log
	// walker is nil between segments. passed is the end of the last segment that was read.
	walker *segment.Walker
	passed int64
	// onBatch is set if the walker is at an intact batch, and decoded if decoding has its records.
	onBatch, decoded bool
	decoding         *batch.Decoding
	// record is the current one of a decoded batch, if hasRecord is set.
	record    batch.Record
	hasRecord bool
}

// withReader calls read with a new reader, and again if a segment is deleted or replaced meanwhile.
func withReader[T any](log *partition.Log, read func(*reader) (T, error)) (T, error) {
	return partition.Retry(log, func() (T, error) {
		r := &reader{log: log, decoding: batch.NewDecoding()}
		defer r.decoding.Release()
		defer r.closeSegment()
		return read(r)
	})
}

// batchFrom returns the header of the first batch that ends at or after an offset, or nil.
func (r *reader) batchFrom(offset int64) (*batch.Header, error) {
	for !r.onBatch || r.walker.Header.LastOffset() < offset {
		r.onBatch = false
		r.decoded = false
		if r.walker == nil {
			err := r.openSegment(max(offset, r.passed))
			if err != nil || r.walker == nil {
				return nil, err
			}
		}
		if r.walker.Next() {
			r.onBatch = r.walker.Err == nil
			continue
		}
		if err := r.walker.IOErr; err != nil {
			return nil, err
		}
		r.closeSegment()
	}
	return &r.walker.Header, nil
}

// openSegment begins to read the first segment with offsets at or after one, if there is any.
func (r *reader) openSegment(offset int64) error {
	segments := r.log.Segments()
	i := sort.Search(len(segments), func(i int) bool { return segments[i].Next() > offset })
	if i == len(segments) {
		return nil
	}
	r.passed = segments[i].Next()
	pos, err := segments[i].SeekOffset(offset)
	if err == nil {
		r.walker = segments[i].Walk(pos)
	}
	return err
}

func (r *reader) closeSegment() {
	if r.walker != nil {
		r.walker.Close()
		r.walker = nil
	}
}

// recordAt returns the record with an offset, or nil. It is valid until the next call.
func (r *reader) recordAt(offset int64) (*batch.Record, error) {
	if offset < r.log.LogStartOffset() {
		return nil, nil
	}
	h, err := r.batchFrom(offset)
	if err != nil || h == nil || h.LeastOffset() > offset {
		return nil, err
	}
	records := &r.decoding.Records
	if !r.decoded {
		err := r.walker.Decode(&r.decoding.Decoder, records)
		if err != nil && !batch.IsCorruption(err) {
			return nil, err
		}
		r.decoded = true
		r.hasRecord = err == nil && records.Next(&r.record)
	}
	for r.hasRecord && r.record.Offset < offset {
		r.hasRecord = records.Next(&r.record)
	}
	if !r.hasRecord || r.record.Offset != offset {
		return nil, nil
	}
	return &r.record, nil
}

// segmentGaps returns the offsets at which the batches of a segment end before the next segment begins.
func segmentGaps(log *partition.Log) ([]int64, error) {
	return partition.Retry(log, func() (gaps []int64, _ error) {
		segments := log.Segments()
		for _, s := range segments[:max(len(segments)-1, 0)] {
			end, err := endOfBatches(s)
			if err != nil {
				return nil, err
			}
			if end < s.Next() {
				gaps = append(gaps, end)
			}
		}
		return gaps, nil
	})
}

func endOfBatches(s *segment.Segment) (int64, error) {
	pos, err := s.SeekOffset(s.Next() - 1)
	if err != nil {
		return 0, err
	}
	w := s.Walk(pos)
	defer w.Close()
	end := s.Base
	for w.Next() {
		end = w.NextOffset
	}
	return end, w.IOErr
}
