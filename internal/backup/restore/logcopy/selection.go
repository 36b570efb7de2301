package logcopy

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Extent says which records of a log are restored. It stays valid while the log grows.
type Extent struct {
	// Start is the first offset, and End the one after the last. Both may be within a batch.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Before Fresh, only the transactions in Late count, which has their first offsets by producer. An earlier selection has
	// passed them while they were open.
	Fresh int64           `json:"fresh,omitempty"`
	Late  map[int64]int64 `json:"late,omitempty"`
	// Commits has the producers whose transaction counts as committed if it is open at End.
	Commits []int64 `json:"commits,omitempty"`
	// Ended counts the transactions that are open at End, or that damage has interrupted. Torn is as in Result.
	Ended [Unknown + 1]int `json:"ended,omitzero"`
	Torn  bool             `json:"torn,omitempty"`
}

// Totals describe some batches.
type Totals struct {
	Records, Batches, Bytes int64
	// Largest is the size of the largest batch.
	Largest int
	// Oldest and Newest are the lowest and the highest of the batches' largest timestamps, in milliseconds since 1970.
	Oldest, Newest int64
}

// Add adds other batches.
func (t *Totals) Add(other Totals) {
	if t.Batches == 0 {
		*t = other
	} else if other.Batches > 0 {
		*t = Totals{
			t.Records + other.Records, t.Batches + other.Batches, t.Bytes + other.Bytes,
			max(t.Largest, other.Largest), min(t.Oldest, other.Oldest), max(t.Newest, other.Newest),
		}
	}
}

// Selection is the committed records of a log within an extent. It is not safe for concurrent use.
type Selection struct {
	Extent
	Totals
	Sequel Sequel
	Held   Held
	// Deleted counts the offsets of the extent before the log start offset, and Gaps the later ones without a record or a
	// marker. Damage doesn't count.
	Deleted, Gaps int64

	log *Log
	// after is the offset after the last selected batch.
	after int64
	// lastCommits has the offset of each producer's last commit marker.
	lastCommits map[int64]int64
	// dropped has the offsets of each producer's transactions that weren't committed, in order.
	dropped  map[int64][]layout.OffsetRange
	observer Observer
}

// Survey says which records of a log are wanted.
type Survey struct {
	// Since, if not nil, leaves out the records before the first one with this timestamp or a later one.
	Since   *int64
	Decided Decided
	// Earlier, if not nil, is the extent that an earlier run has found. It replaces Since and the cut.
	Earlier *Extent
	// After, if not nil, replaces Since: the records are wanted that an earlier selection has left. It needs Stable or End.
	After *Sequel
	// Stable ends the selection before the first transaction that is open. The log must not be cut.
	Stable bool
	// End, if not nil, is the offset at which the records end. Later markers end their transactions. The log must not be cut.
	End *int64
	// Progress is called with the number of bytes that were just read.
	Progress func(bytes int64)
	// Observer may be nil.
	Observer Observer
}

// From returns the offset from which on Select reads, if that is known.
func (s *Survey) From() int64 {
	switch {
	case s.Earlier != nil:
		return s.Earlier.Start
	case s.After != nil:
		return s.After.extent(0).Start
	}
	return 0
}

// transaction is what a producer has written since its last marker.
type transaction struct {
	// first is the offset of its first record, and next the one after its last batch.
	first, next int64
	Totals
	// damaged is set if it may have lost records, or its abort marker.
	damaged bool
}

// Select verifies the checksums of the log, and finds its committed records. It goes by the markers, and trusts no
// transaction index. Unless SkipDamage was called, it returns a *batch.CorruptionError for damage.
func (l *Log) Select(ctx context.Context, s Survey) (_ *Selection, err error) {
	c := &Selection{log: l, dropped: map[int64][]layout.OffsetRange{}, lastCommits: map[int64]int64{}, observer: s.Observer}
	d := batch.NewDecoding()
	defer d.Release()
	switch {
	case s.Earlier != nil:
		c.Extent = *s.Earlier
	case s.After != nil:
		c.Extent = s.After.extent(l.End)
	default:
		c.Extent, err = l.extent(ctx, s.Since, d)
	}
	if err != nil {
		return nil, err
	}
	if s.End != nil && s.Earlier == nil {
		c.End = max(c.Start, min(c.End, *s.End))
	}
	open, err := c.scan(ctx, d, s.Progress)
	if err != nil {
		return nil, cmp.Or(l.checkUnchanged(), err)
	}
	if err := c.endOpen(ctx, open, s); err != nil {
		return nil, err
	}
	if s.After != nil && c.End == s.After.End && c.Start == c.End {
		c.Sequel = *s.After
		return c, nil
	}
	return c, c.setSequel(ctx, open)
}

// endOpen decides about the transactions that are open at End. It leaves those in open that the selection passes.
func (c *Selection) endOpen(ctx context.Context, open map[int64]*transaction, s Survey) error {
	switch {
	case s.Earlier != nil:
		c.Ended = s.Earlier.Ended
	case s.Stable:
		return c.holdBack(ctx, open)
	default:
		outcomes, torn, err := c.outcomes(ctx, slices.Collect(maps.Keys(open)), s)
		if err != nil {
			return err
		}
		c.Torn = torn
		for producer, outcome := range outcomes {
			c.Ended[outcome]++
			if outcome == Committed {
				c.Commits = append(c.Commits, producer)
			}
		}
	}
	for _, producer := range c.Commits {
		c.end(open, producer, true, c.End)
	}
	passed := maps.Clone(open)
	for producer := range passed {
		c.end(passed, producer, false, c.End)
	}
	return nil
}

// first returns the first offset of the extent that the log hasn't deleted since.
func (c *Selection) first() int64 { return max(c.Start, c.log.Start) }

// scan adds up the batches, and returns the transactions that stay open.
func (c *Selection) scan(ctx context.Context, d *batch.Decoding, progress func(int64)) (map[int64]*transaction, error) {
	open, next := map[int64]*transaction{}, c.first()
	c.Deleted = max(min(c.log.Start, c.End)-c.Start, 0)
	c.Gaps = c.End - c.Start - c.Deleted
	err := c.walk(ctx, c.first(), func(w *segment.Walker) (bool, error) {
		progress(w.Stop - w.Pos)
		if intact(w) && c.isOld(&w.Header) {
			c.Gaps -= c.filledBy(w, next)
			next = w.NextOffset
			return true, nil
		}
		marker, totals, err := c.inspect(w, d)
		if err == nil && totals.Records > 0 {
			err = c.observe(w, d)
		}
		damaged := c.log.rewrite && batch.IsCorruption(err)
		if damaged || c.log.rewrite && w.Pos == 0 && next < w.Segment.Base && !WasCleaned(c.log.source) {
			for _, t := range open {
				if !t.damaged {
					c.Ended[Aborted]++
				}
				t.damaged = true
			}
		}
		switch h := &w.Header; {
		case damaged:
			return true, nil
		case err != nil:
			return false, err
		case marker != nil:
			c.end(open, h.ProducerID, marker.Commits(), h.BaseOffset)
			if marker.Commits() {
				c.lastCommits[h.ProducerID] = h.BaseOffset
			}
		case totals.Records == 0:
		case h.Attributes.Transactional():
			if open[h.ProducerID] == nil {
				open[h.ProducerID] = &transaction{first: h.BaseOffset}
			}
			open[h.ProducerID].Add(totals)
			open[h.ProducerID].next = w.NextOffset
		default:
			c.Add(totals)
			c.after = min(w.NextOffset, c.End)
		}
		c.Gaps -= c.filledBy(w, next)
		next = w.NextOffset
		return true, nil
	})
	if c.log.rewrite {
		c.Gaps = 0
	}
	return open, err
}

// filledBy returns how many offsets of the extent have a record in the current batch. next is the offset after the batch before.
func (c *Selection) filledBy(w *segment.Walker, next int64) int64 {
	h := &w.Header
	to := min(w.NextOffset, c.End)
	if h.Magic != batch.Magic { // its header doesn't tell
		return max(to-next, 0)
	}
	removed := int64(h.LastOffsetDelta + 1 - h.Count)
	return max(to-max(next, h.BaseOffset)-removed, 0)
}

// end ends the transaction of a producer before an offset, if it has one.
func (c *Selection) end(open map[int64]*transaction, producer int64, commit bool, before int64) {
	if t := open[producer]; t != nil && commit && !t.damaged {
		c.Add(t.Totals)
		c.after = max(c.after, t.next)
	} else if t != nil {
		c.dropped[producer] = append(c.dropped[producer], layout.OffsetRange{From: t.first, To: before})
	}
	if t := open[producer]; t != nil && c.observer != nil {
		c.observer.End(producer, commit && !t.damaged)
	}
	delete(open, producer)
}

// isDropped reports whether a batch belongs to a transaction that wasn't committed.
func (c *Selection) isDropped(h *batch.Header) bool {
	ranges := c.dropped[h.ProducerID]
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i].To > h.BaseOffset })
	return h.Attributes.Transactional() && i < len(ranges) && ranges[i].From <= h.BaseOffset
}

// inspect verifies the current batch, and returns its marker, or the totals of its records within the extent.
func (c *Selection) inspect(w *segment.Walker, d *batch.Decoding) (*txn.Marker, Totals, error) {
	if err := c.log.verify(w, d); err != nil {
		return nil, Totals{}, err
	}
	h := &w.Header
	if h.Attributes.Control() {
		marker := txn.ReadMarker(w, d)
		return marker, Totals{}, w.Err
	}
	totals := Totals{int64(h.Count), 1, int64(h.Size()), h.Size(), h.MaxTimestamp, h.MaxTimestamp}
	if b := (Batch{h, w, d, c.firstIn(h), c.End}); !b.isWithin() {
		var err error
		totals.Records, err = b.count()
		return nil, totals, err
	}
	return nil, totals, nil
}

// verify returns an error if the current step of a walk is damaged. If damage is skipped, no such batch may get to a
// broker, so it also decodes the records.
func (l *Log) verify(w *segment.Walker, d *batch.Decoding) error {
	switch {
	case w.Err != nil:
		return w.Err
	case l.rewrite:
		if err := w.Decode(&d.Decoder, &d.Records); err != nil {
			return err
		}
		return d.Records.Validate()
	}
	if _, err := w.Verify(); err != nil || w.Err != nil || !w.Restored {
		return cmp.Or(err, w.Err)
	}
	return w.Segment.Corruption(w.Pos, batch.ErrLength)
}

// walk calls visit for the batches and the damage from an offset to End, until visit returns false.
func (c *Selection) walk(ctx context.Context, from int64, visit func(*segment.Walker) (bool, error)) error {
	segs := c.log.segs
	first := sort.Search(len(segs), func(i int) bool { return segs[i].Next() > from })
	if first == len(segs) || from >= c.End {
		return nil
	}
	pos, err := segs[first].SeekOffset(from)
	if err != nil {
		return err
	}
	return c.log.walk(ctx, place{first, pos}, len(segs), func(_ place, w *segment.Walker) (bool, error) {
		switch {
		case w.Before >= c.End, intact(w) && w.Header.LeastOffset() >= c.End:
			return false, nil
		case intact(w) && w.Header.LastOffset() < from:
			return true, nil
		}
		return visit(w)
	})
}
