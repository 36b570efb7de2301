package segment

import (
	"errors"
	"io/fs"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/index"
)

// TailRules contains what the log knows while a segment searches for its last valid batch.
type TailRules struct {
	// Durable is the recovery point: the records below it were synced to disk. Damage below it
	// stays in the log. Its offsets remain in use, and readers get an error for them.
	Durable int64
	// Gapless is the offset from which on offsets are consecutive.
	Gapless int64
	// EpochAt returns the leader epoch of an offset, or -1 if it is unknown.
	EpochAt func(offset int64) int32
	// Progress is called with the number of bytes read. If it returns an error, reading stops.
	Progress func(bytes int64) error
	// Damaged is called for damage that stays in the log.
	Damaged func(error)
}

// OpenTail searches for the end of the active segment's valid batches, but not beyond the position
// end. Then the segment can grow. If trust is true, OpenTail starts at the last index entry that
// has a valid batch, and otherwise at the start of the segment. It verifies the checksum of each
// batch from there on. OpenTail returns the reason why it stopped.
func (s *Segment) OpenTail(end int64, trust bool, rules *TailRules) (batch.StopReason, error) {
	for entries := end; trust; {
		b, pos, err := s.resumeBuilder(end, entries)
		if err != nil {
			return batch.Unreadable, err
		}
		if pos == 0 {
			break
		}
		stop, err := s.openTailAt(b, pos, end, rules)
		if err != nil || s.Next() > s.Base {
			return stop, errors.Join(err, rules.Progress(pos))
		}
		// The batch there is incomplete or damaged, so its offset is unknown. Each attempt begins at least
		// twice as far from the end, so that a large damaged part isn't read over and over.
		entries = end - 2*(end-pos)
	}
	return s.openTailAt(index.NewBuilder(s.Base, s.Env.IndexInterval()), 0, end, rules)
}

// openTailAt searches for valid batches from a position on. b has the entries of the batches before.
func (s *Segment) openTailAt(b *index.Builder, pos, end int64, rules *TailRules) (batch.StopReason, error) {
	s.size.Store(pos)
	s.next.Store(s.Base)
	s.sealed.Store(false)
	s.durable.Store(false)
	s.startBuilder(b, 0)
	s.noProducers = pos == 0
	return s.Extend(end, rules)
}

// Extend publishes the complete batches between the published end and the position end. It stops
// before the first batch that is incomplete or invalid, and returns the reason.
//
// In a log that another process writes, Extend also publishes damage if a valid batch follows.
func (s *Segment) Extend(end int64, rules *TailRules) (batch.StopReason, error) {
	skipBelow := rules.Durable
	if !s.Env.Own {
		skipBelow = math.MaxInt64
	}
	from, next := s.Size(), s.Next()
	w := s.WalkTo(from, end, skipBelow)
	defer w.Close()
	w.durable = rules.Durable
	if from == 0 || next > s.Base { // otherwise, the offset at an index entry isn't known yet
		w.ContinueAt(max(next, s.Base))
	}
	pos := from
	defer func() {
		s.next.Store(next)
		s.size.Store(pos)
	}()
	var damage error
	for w.Next() {
		if w.Err == nil {
			if err := w.verifyInTail(rules); err != nil {
				return batch.Unreadable, err
			}
		}
		if err := rules.Progress(w.Stop - w.Pos); err != nil {
			return batch.Unreadable, err
		}
		if w.Err == nil && w.leftFromCrash(rules) {
			return batch.Damaged, nil
		}
		if w.Err != nil {
			damage = w.Err
			continue
		}
		if damage != nil {
			rules.Damaged(damage) // a valid batch follows, so this isn't a torn tail
			damage = nil
		}
		s.mu.Lock()
		s.builder.Resumed(w.Header.LastOffset(), w.Header.MaxTimestamp, w.Pos, w.Header.Size())
		s.mu.Unlock()
		next, pos = max(next, w.Header.NextOffset()), w.Stop
		s.noProducers = s.noProducers && w.Header.ProducerID < 0
		s.last = lastBatch{w.Pos, w.Header}
	}
	switch {
	case w.IOErr != nil:
		return batch.Unreadable, w.IOErr
	case damage == nil:
		return w.scanner.Stop(), nil
	case errors.Is(damage, batch.ErrTruncated): // the file ends within a batch, as in an older copy
		return batch.TornTail, nil
	case next >= rules.Durable:
		return batch.Damaged, nil
	}
	rules.Damaged(damage)
	next, pos, s.endsInDamage = rules.Durable, end, true
	return batch.EndOfData, nil
}

// verifyInTail verifies the checksum of the current batch, and that it has the expected offset.
func (w *Walker) verifyInTail(rules *TailRules) error {
	if valid, err := w.Verify(); !valid {
		return err
	}
	if w.afterGap && w.Before < rules.Durable && w.Before >= rules.Gapless {
		w.skipDamage(w.Pos, w.Stop, w.Before, batch.ErrOffsetOrder)
	}
	return w.IOErr
}

// leftFromCrash reports whether the current batch was written before a crash and follows data that
// the crash destroyed. Such a batch is valid. But its offset doesn't follow the previous batch, or
// its leader epoch is older than that of its offset.
func (w *Walker) leftFromCrash(rules *TailRules) bool {
	h := &w.Header
	if h.BaseOffset < rules.Durable || !w.Segment.Env.Own {
		return false
	}
	old := h.PartitionLeaderEpoch < rules.EpochAt(h.BaseOffset)
	if w.Segment.Env.Mirror {
		return old // the leader's log may have gaps
	}
	return (old || !w.offsetUnknown && h.BaseOffset > w.Before && h.BaseOffset > rules.Durable) && rules.Gapless <= rules.Durable
}

// resumeBuilder returns a builder with the entries of the index files, up to the last entry below a
// position that matches the log, and the position where reading must continue. If there is no such
// entry, that position is 0. end is the size of the log.
func (s *Segment) resumeBuilder(end, below int64) (*index.Builder, int64, error) {
	s.size.Store(end) // temporary, so that Header can read up to there
	s.next.Store(math.MaxInt64)
	offsets, times, err := s.readIndexes()
	s.indexesInvalid = end > 0 // until an entry matches
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		s.Env.Log.Warn("index is unreadable, rebuilding it", slog.Int64("segment", s.Base), slog.Any("cause", err))
		return nil, 0, nil
	}
	if s.Env.Own {
		s.indexesOnDisk = &indexes{offsets: offsets, times: times}
	}
	n := offsets.Len()
	if n == 0 && end <= fewBytes {
		s.indexesInvalid = false
	}
	for n > 0 && int64(offsets.At(n-1).Position) >= below {
		n--
	}
	offsets = offsets[:n*index.OffsetEntrySize]
	if n == 0 || !s.matchesLog(offsets.At(n-1)) {
		return nil, 0, nil
	}
	last := offsets.At(n - 1)
	// Keep the time entries up to the last offset entry. The segment is read from there on, which
	// adds the later ones again.
	t := times.Len()
	for t > 0 && times.At(t-1).RelativeOffset > last.RelativeOffset {
		t--
	}
	if t == 0 {
		return nil, 0, nil
	}
	e := times.At(t - 1)
	w, found, err := s.walkToTime(&indexes{offsets, times, e.Timestamp, s.Base + int64(e.RelativeOffset)})
	if err != nil || !found {
		return nil, 0, err
	}
	w.Close()
	s.indexesInvalid = false
	b := index.Resume(s.Base, s.Env.IndexInterval(), offsets, times[:t*index.TimeEntrySize],
		e.Timestamp, s.Base+int64(e.RelativeOffset))
	return b, int64(last.Position), nil
}
