package remote

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
	"klogfs/logstore/shifts"
	"klogfs/logstore/view"
)

// recordCount finds out whether the cleaner has removed records. Nothing tells a client when it runs, so the records of a
// text are counted whenever it is read or measured.
type recordCount struct {
	// records is how many there are below the offset next.
	records, next int64
	// earlier is what the index before this one has found, and again how many records there are below its Next now.
	earlier shifts.Count
	again   int64
	// result is nil until the text was read as far as earlier goes.
	result *shifts.Count
	// assumed is set if a numbering was given out while there was no result.
	assumed bool
}

// continueCount lets a new index compare its count with that of the last one, which may be nil, or with the saved one.
func (x *index) continueCount(old *index) {
	c := &x.count
	if old != nil && old.first == x.first && old.history == x.history {
		c.earlier = old.counted()
		old.mu.Lock()
		c.assumed = old.count.assumed && old.count.result == nil
		old.mu.Unlock()
	}
	if !x.isWhole() {
		return
	}
	if h := x.p.history.Load(); h != nil {
		h.noteTruncations()
	}
	if saved := x.p.savedHistory().Mark().Count; saved.First == x.first && isNewer(saved, c.earlier) {
		c.earlier = saved
	}
}

// isNewer reports whether a count knows more than another one.
func isNewer(a, b shifts.Count) bool {
	return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Removed, b.Removed), cmp.Compare(a.Next, b.Next)) > 0
}

// countRecords is called for each batch that a stream has passed.
func (x *index) countRecords(h *batch.Header) {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := &x.count
	if h.NextOffset() <= c.next {
		return
	}
	records := int64(max(h.Count, 1)) // the old formats have no count
	c.records, c.next = c.records+records, h.NextOffset()
	if c.next <= c.earlier.Next {
		c.again += records
	}
}

// counted returns the newest result of counting.
func (x *index) counted() shifts.Count {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := &x.count
	atEnd := x.end.offset >= min(x.logEnd, x.only.To)
	missing := c.next - x.first - c.records
	switch {
	case c.result != nil:
	case x.end.offset < c.earlier.Next && !atEnd:
		return c.earlier
	case c.again != c.earlier.Records:
		c.result = &shifts.Count{First: x.first, Removed: max(missing, c.earlier.Removed+1)}
	default:
		c.result = &shifts.Count{First: x.first, Removed: c.earlier.Removed, Whole: c.earlier.Whole}
	}
	if atEnd && !c.result.Whole { // the same in each mount, even without a saved count
		c.result.Removed = max(missing, c.result.Removed)
		c.result.Whole = true
	}
	c.result.Records = c.records
	c.result.Next = c.next
	return *c.result
}

// isWhole reports whether the text has all records of the log.
func (x *index) isWhole() bool { return x.only == view.Everything() }

// Numbering is like that of a view.View. It notices a compaction when the text is next read or measured.
func (t *Text) Numbering(ctx context.Context) (uint64, error) {
	x := t.index.Load()
	h, err := t.p.openHistory(ctx)
	if err != nil {
		return 0, err
	}
	schemaChanges, current := h.file.SchemaChanges(x.format)
	h.noteShown(x)
	if !current || x.history != t.p.LastTruncation() { // the readers keep their positions
		if last := x.numbering.Load(); last != nil {
			return *last, nil
		}
		return fingerprint.Of(x.begun.UnixNano()), nil
	}
	// Log shippers store the number. If these arguments or their order change, they repeat all records.
	number := fingerprint.Of(x.first, x.removed(ctx), h.file.History().Losses.Newest(x.first, x.only.To), schemaChanges)
	lacksAborted := x.lacksAborted(h)
	if lacksAborted { // otherwise both isolation levels have the same text
		number = fingerprint.Of(int64(number), 1)
	}
	x.assumesNoAborted.Store(!lacksAborted)
	x.numbering.Store(&number)
	return number, nil
}

// lacksAborted reports whether the text may have left out aborted records. Only a fetch tells that.
func (x *index) lacksAborted(h *history) bool {
	return x.p.s.ReadsCommitted() && max(x.p.state().abortedEnd, h.file.Mark().Aborted) > x.first
}

// confirmNoAborted must be called after a reader has begun within the text. Its position may be from a text with aborted records,
// which had the same numbering until the fetches for that position have met them.
func (x *index) confirmNoAborted() error {
	if !x.assumesNoAborted.Load() || !x.lacksAborted(x.p.history.Load()) {
		return nil
	}
	return fmt.Errorf("%s: the text lacks aborted records, so the file has a new inode number: read it from its start: %w", x.p.Name(), syscall.ESTALE)
}

// removed returns the part of the numbering that a compaction changes.
func (x *index) removed(ctx context.Context) int64 {
	settings := x.p.topic.settings()
	if !settings.known {
		settings = x.p.topic.freshSettings(ctx)
	}
	if settings.known && !settings.Compact {
		return 0
	}
	count := x.counted()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.count.assumed = x.count.result == nil
	return count.Removed
}

// confirmNumbering must be called before a reader begins within the text. Its position may be from before a compaction
// that the numbering doesn't show yet, because the text is too long to be measured for each stat. Finding the position
// takes most of the same fetches.
func (x *index) confirmNumbering(ctx context.Context) error {
	x.mu.Lock()
	assumed, earlier := x.count.assumed, x.count.earlier
	x.mu.Unlock()
	if !assumed {
		return nil
	}
	if err := x.measure(ctx, earlier.Next, math.MaxInt64); err != nil {
		return err
	}
	x.p.history.Load().noteShown(x)
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.count.again == earlier.Records {
		return nil
	}
	return fmt.Errorf("%s: a compaction has shifted the text, and the file has a new inode number: read it from its start: %w", x.p.Name(), syscall.ESTALE)
}

// Identity returns the ID of the topic, or "" if the cluster has none.
func (p *Partition) Identity() string { return p.topic.id }
