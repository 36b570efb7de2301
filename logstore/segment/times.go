package segment

import (
	"context"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/index"
)

// timeWindow lists the batches between two entries of a time index. For each timestamp between
// those of the two entries, the first record with it is in one of these batches.
type timeWindow struct {
	batches []TimedBatch
	end     int64 // position after the last batch
}

// TimedBatch is a batch that BatchesSince returns.
type TimedBatch struct {
	Pos, Last    int64 // position in the log and last offset
	Size         int
	maxTimestamp int64 // the largest timestamp of the window up to here
}

// windowPlace identifies a window by the index entry before it, or by -1 for the window before the
// first entry.
type windowPlace struct {
	segment uint64 // Segment.id
	entry   int
}

// BatchesSince returns the batches that may contain the first record at or after a time. If none
// of them does, the search must continue at the position rest.
func (s *Segment) BatchesSince(timestamp int64) (batches []TimedBatch, rest int64, err error) {
	ix, err := s.indexes()
	if err != nil {
		return nil, 0, err
	}
	w, err := s.loadWindow(ix, ix.times.Search(timestamp))
	if err != nil {
		return nil, 0, err
	}
	first := sort.Search(len(w.batches), func(i int) bool { return w.batches[i].maxTimestamp >= timestamp })
	return w.batches[first:], w.end, nil
}

// loadWindow returns the batches from one entry of the time index to the next. There may be many:
// if a producer appends batches within the same millisecond, they share one entry. So the list is
// cached. After the last entry, the log may still grow, and the window is empty.
func (s *Segment) loadWindow(ix *indexes, entry int) (*timeWindow, error) {
	from := s.Base
	if entry >= 0 {
		from += int64(ix.times.At(entry).RelativeOffset)
	}
	pos, err := s.SeekOffset(from)
	if err != nil || entry+1 >= ix.times.Len() {
		return &timeWindow{end: pos}, err
	}
	place := windowPlace{s.id, entry}
	if w, ok := s.Env.Shared.windows.Get(place); ok {
		return w, nil
	}
	w, whole, err := s.scanWindow(pos, s.Base+int64(ix.times.At(entry+1).RelativeOffset))
	if err == nil && whole {
		const batchSize = 32
		s.Env.Shared.windows.Add(place, w, int64(len(w.batches)*batchSize))
	}
	return w, err
}

// scanWindow lists the batches from the position pos up to the one that contains the offset until.
// If it finds damage, it stops and returns false.
func (s *Segment) scanWindow(pos, until int64) (*timeWindow, bool, error) {
	w := s.Walk(pos)
	defer w.Close()
	window := &timeWindow{end: pos}
	newest := int64(index.NoTimestamp)
	for w.Next() && w.Err == nil {
		if valid, err := w.Verify(); !valid {
			return window, false, err
		}
		h := &w.Header
		newest = max(newest, h.MaxTimestamp)
		window.batches = append(window.batches, TimedBatch{w.Pos, h.LastOffset(), h.Size(), newest})
		window.end = w.Stop
		if h.LastOffset() >= until {
			return window, true, nil
		}
	}
	return window, false, w.IOErr
}

// oldestBefore is the smallest timestamp of the records before a position in the log.
type oldestBefore struct{ pos, timestamp int64 }

// MinTimestamp returns the smallest timestamp of the records of a sealed segment. Kafka's indexes
// don't contain it, so MinTimestamp reads the bytes that UnreadTimestamps returns. If they are
// damaged, the result is math.MinInt64.
func (s *Segment) MinTimestamp(ctx context.Context) (int64, error) {
	known := *s.oldest.Load()
	if known.pos >= s.Size() {
		return known.timestamp, nil
	}
	w := s.Walk(known.pos)
	defer w.Close()
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	oldest := known.timestamp
	for w.Next() {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		least, err := w.decodeTimestamp(d)
		if w.IOErr != nil {
			return 0, w.IOErr
		}
		if err != nil {
			oldest = math.MinInt64
			break
		}
		oldest = min(oldest, least)
	}
	if w.IOErr != nil {
		return 0, w.IOErr
	}
	s.oldest.Store(&oldestBefore{s.Size(), oldest})
	return oldest, nil
}

// UnreadTimestamps returns how many bytes of a sealed segment MinTimestamp must read.
func (s *Segment) UnreadTimestamps() int64 { return max(s.Size()-s.oldest.Load().pos, 0) }

// AddTimestamps saves MinTimestamp from reading the current batch, if it would read that next. recs has the
// records of the batch, or is nil if they weren't decoded.
func (w *Walker) AddTimestamps(recs *batch.Records) {
	s := w.Segment
	known := s.oldest.Load()
	if w.Pos != known.pos || !s.Sealed() {
		return
	}
	least, ok := headerTimestamp(&w.Header)
	if !ok && recs != nil {
		var err error
		least, err = leastTimestamp(recs)
		ok = err == nil
	}
	if ok {
		s.oldest.CompareAndSwap(known, &oldestBefore{w.Stop, min(known.timestamp, least)})
	}
}

// decodeTimestamp returns the smallest timestamp in the current batch.
func (w *Walker) decodeTimestamp(d *batch.Decoding) (int64, error) {
	if w.Err != nil {
		return 0, w.Err
	}
	if least, ok := headerTimestamp(&w.Header); ok {
		return least, nil
	}
	if err := w.Decode(&d.Decoder, &d.Records); err != nil {
		return 0, err
	}
	defer d.Trim()
	return leastTimestamp(&d.Records)
}

// headerTimestamp returns the smallest timestamp in a batch if the header tells it: if the log has set the
// timestamps, all are equal.
func headerTimestamp(h *batch.Header) (least int64, ok bool) {
	if h.Magic == batch.Magic && h.Count == 0 {
		return math.MaxInt64, true
	}
	return h.MaxTimestamp, h.TimestampType() == batch.LogAppendTime
}

// leastTimestamp returns the smallest timestamp of the records of a batch.
func leastTimestamp(recs *batch.Records) (int64, error) {
	defer recs.Reset()
	least := int64(math.MaxInt64)
	var r batch.Record
	for recs.Next(&r) {
		least = min(least, r.Timestamp)
	}
	return least, recs.Err()
}
