package remote

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
)

// recordCount finds out whether the cleaner has removed records. Nothing tells a client when it runs, so the records of a
// text are counted whenever it is read or measured.
type recordCount struct {
	// records is how many there are below the offset next.
	records, next int64
	// earlier is what the index before this one has found, and again how many records there are below its next now.
	earlier compactions
	again   int64
	// result is nil until the text was read as far as the log went when the index was begun.
	result *compactions
}

// compactions is the result of counting.
type compactions struct {
	records, next int64
	// removed is how many offsets had no record when the count was last found to have fallen. So it doesn't change with
	// each new transaction marker.
	removed int64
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
	if c.next <= c.earlier.next {
		c.again += records
	}
}

// compactions returns the newest result of counting.
func (x *index) compactions() compactions {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := &x.count
	if c.result == nil && x.end.offset >= min(x.logEnd, x.only.To) {
		c.result = &compactions{c.records, c.next, c.earlier.removed}
		if c.earlier.next == 0 || c.again != c.earlier.records {
			c.result.removed = c.next - x.first - c.records
		}
	}
	if c.result == nil {
		return c.earlier
	}
	c.result.records, c.result.next = c.records, c.next
	return *c.result
}

// Numbering is like that of a view.View. It notices a compaction only after the whole text was read or measured.
func (t *Text) Numbering(ctx context.Context) (uint64, error) {
	x, removed := t.index.Load(), int64(0)
	c := t.p.topic.settings()
	if !c.known {
		c = t.p.topic.freshSettings(ctx)
	}
	if !c.known || c.Compact {
		removed = x.compactions().removed
	}
	return fingerprint.Of(x.first, removed, int64(x.truncations), max(int64(x.format.Edition())-1, 0)), nil
}

// Identity returns the ID of the topic, or "" if the cluster has none.
func (p *Partition) Identity() string { return p.topic.id }
