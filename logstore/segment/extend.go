package segment

import (
	"errors"
	"io/fs"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/inbucket"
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
	// Witnesses, if not nil, returns the base offsets that checkpoints and other files suggest for the last batch of
	// a segment, one for each file. The batch before it ends at the offset before. It is only called if there is a doubt.
	Witnesses func(h *batch.Header, before int64) []int64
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
	if !s.Env.Own {
		defer func() { s.indexesOnDisk = nil }() // ReplaceIndexes is never called
	}
	if s.Env.Own && s.Env.Bucket != nil {
		defer s.firstTimestamp() // summarize must not read
	}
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
	s.forgetMisplaced() // they may be cut off
	s.noProducers = pos == 0
	return s.Extend(end, rules)
}

// Extend publishes the complete batches between the published end and the position end. It stops
// before the first batch that is incomplete or invalid, and returns the reason.
//
// In a log that another process writes, Extend also publishes damage if a valid batch follows, and a
// batch that has only a wrong base offset: no write is in progress there.
func (s *Segment) Extend(end int64, rules *TailRules) (batch.StopReason, error) {
	t := tail{pos: s.Size(), next: s.Next()}
	t.Walker = s.walkTail(end, rules)
	defer t.Close()
	defer t.publish()
	for t.Next() {
		if t.Err == nil {
			if err := t.verifyInTail(rules); err != nil {
				return batch.Unreadable, err
			}
		}
		if err := rules.Progress(t.Stop - t.Pos); err != nil {
			return batch.Unreadable, err
		}
		if t.Err == nil && t.leftFromCrash(rules) {
			return batch.Damaged, nil
		}
		t.add()
	}
	return t.finish()
}

// walkTail returns a Walker for the batches after the published ones.
func (s *Segment) walkTail(end int64, rules *TailRules) *Walker {
	skipBelow := rules.Durable
	if !s.Env.Own {
		skipBelow = math.MaxInt64
	}
	from, next := s.Size(), s.Next()
	w := s.WalkTo(from, end, skipBelow)
	w.rules, w.hints.ix = rules, s.indexesOnDisk
	w.gaps = w.gaps && (from == 0 || w.hints.ix != nil) // don't read the indexes whenever the log has grown
	if from == 0 || next > s.Base {                     // otherwise, the offset at an index entry isn't known yet
		w.ContinueAt(max(next, s.Base))
	}
	return w
}

// tail is the state of Extend.
type tail struct {
	*Walker
	// pos and next are the end of the batches to publish.
	pos, next int64
	// damage is the damage after pos.
	damage error
	// unplacedEnd is the end of the last misplaced batch whose offsets are unknown, in a log that another process writes.
	unplacedEnd int64
	// endsMisplaced is true if the last batch to publish has a wrong base offset.
	endsMisplaced bool
	// lastAfter is the offset after which the last batch was expected. added is true if there is such a batch.
	lastAfter int64
	added     bool
}

// add takes the current step.
func (t *tail) add() {
	s := t.Segment
	h, ok := t.original()
	if !ok && t.misplaced != nil && !s.Env.Own {
		s.rememberMisplaced(t.Pos, t.misplaced)
		t.unplacedEnd = t.Stop
	}
	if !ok || t.Err != nil && t.Before >= t.skipBelow {
		t.damage = t.Err
		return
	}
	if t.damage != nil {
		t.rules.Damaged(t.damage) // a valid batch follows, so this isn't a torn tail
		t.damage = nil
	}
	t.endsMisplaced = t.misplaced != nil
	if t.endsMisplaced {
		t.rules.Damaged(t.Err)
		s.rememberMisplaced(t.Pos, t.misplaced)
	} else {
		s.last = lastBatch{t.Pos, h}
	}
	s.mu.Lock()
	s.builder.Resumed(h.LastOffset(), h.MaxTimestamp, t.Pos, h.Size())
	s.mu.Unlock()
	t.lastAfter, t.added = t.next, true
	t.next, t.pos = max(t.next, h.NextOffset()), t.Stop
	s.noProducers = s.noProducers && h.ProducerID < 0
}

// finish decides about damage at the end, and returns the reason why the walk has stopped.
func (t *tail) finish() (batch.StopReason, error) {
	durable := t.rules.Durable
	switch {
	case t.IOErr != nil:
		return batch.Unreadable, t.IOErr
	case t.damage == nil:
		if t.endsMisplaced && t.next < durable {
			t.next, t.Segment.endsInDamage = durable, true
		}
		return t.scanner.Stop(), nil
	case t.unplacedEnd > t.pos: // no write is in progress there, and readers need an offset at which they fail
		t.rules.Damaged(t.damage)
		t.next = max(t.next+1, durable)
		t.pos = t.unplacedEnd
		t.endsMisplaced = true
		return batch.Damaged, nil
	case errors.Is(t.damage, batch.ErrTruncated) && (t.next >= durable || t.cutShort()): // the file ends within a batch, as in an older copy
		return batch.TornTail, nil
	case t.next >= durable:
		return batch.Damaged, nil
	}
	t.rules.Damaged(t.damage)
	t.next, t.pos, t.Segment.endsInDamage = durable, t.End, true
	return batch.EndOfData, nil
}

// cutShort reports whether the bytes after the last batch begin like the next durable one. If not, the file only seems to end
// within a batch, because its header is damaged.
func (t *tail) cutShort() bool {
	h, err := t.Segment.HeaderBelow(t.Pos, t.End)
	if err != nil {
		return true
	}
	if epoch := t.rules.EpochAt(h.BaseOffset); epoch >= 0 && (h.PartitionLeaderEpoch < 0 || h.PartitionLeaderEpoch > epoch) {
		return false
	}
	return h.BaseOffset >= t.next && h.BaseOffset < t.rules.Durable
}

// publish makes the batches visible.
func (t *tail) publish() {
	s := t.Segment
	if t.added && !s.Env.Own {
		s.jump.Store(t.unconfirmedJump())
	}
	s.next.Store(t.next)
	s.size.Store(t.pos)
}

// unconfirmedJump returns the value for Segment.jump.
func (t *tail) unconfirmedJump() *int64 {
	last := t.Segment.last
	if t.endsMisplaced || last.header.LeastOffset() <= t.lastAfter {
		return nil
	}
	if t.Segment.Size() == last.pos && t.lastAfter == t.Segment.Base && last.pos > 0 {
		return nil // OpenTail has begun at its index entry
	}
	if t.suspect(last.pos, last.header, t.lastAfter, true).count(last.header.BaseOffset) > 0 {
		return nil
	}
	return new(t.lastAfter)
}

// verifyInTail verifies the checksum of the current batch, and that it has the expected offset.
func (w *Walker) verifyInTail(rules *TailRules) error {
	if valid, err := w.Verify(); !valid {
		return err
	}
	afterGap := w.exact && w.Header.BaseOffset > w.Before
	if afterGap && w.Before < rules.Durable && w.Before >= rules.Gapless {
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
	if inbucket.Failed(err) {
		return nil, 0, err
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		s.Env.Log.Warn("index is unreadable, rebuilding it", slog.Int64("segment", s.Base), slog.Any("cause", err))
		return nil, 0, nil
	}
	s.indexesOnDisk = &indexes{offsets: offsets, times: times}
	n := offsets.Len()
	if n == 0 && end <= fewBytes {
		s.indexesInvalid = false
	}
	for n > 0 && int64(offsets.At(n-1).Position) >= below {
		n--
	}
	offsets = offsets[:n*index.OffsetEntrySize]
	if n == 0 {
		return nil, 0, nil
	}
	last := offsets.At(n - 1)
	if matches, err := s.checkEntry(last); !matches {
		return nil, 0, err
	}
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
	w, found, err := s.walkToTime(&indexes{offsets: offsets, times: times, maxTimestamp: e.Timestamp, maxOffset: s.Base + int64(e.RelativeOffset)})
	if err != nil || !found {
		return nil, 0, err
	}
	w.Close()
	s.indexesInvalid = false
	b := index.Resume(s.Base, s.Env.IndexInterval(), offsets, times[:t*index.TimeEntrySize],
		e.Timestamp, s.Base+int64(e.RelativeOffset))
	return b, int64(last.Position), nil
}
