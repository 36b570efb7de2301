package topictext

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/fingerprint"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

const (
	// The keys of mostWalks topics are read at a time, each with walkMemory. The rest goes to a temporary file.
	mostWalks, walkMemory = 2, 64 << 20
	// Programs such as DuckDB open a file several times. So states are kept for stateAge, in statesMemory.
	stateAge, statesMemory = time.Minute, 32 << 20
)

// A state has the newest record of each key, as of one snapshot. Texts in all formats share it.
type state struct {
	// offsets has those of each log.
	offsets []*search.OffsetSet
	of      []extent
	found   time.Time
	// sizes has the lengths of the texts that were measured, by their sizeKey.
	sizes sync.Map
}

// extent is what a state depends on in a log. The cleaner removes only records that aren't part of it.
type extent struct {
	start, end int64
	truncation *partition.Truncation
}

// Latest is like Text, for the newest record of each key, without tombstones. That text never grows.
func (all *Texts) Latest(first source.Partition, f format.Format) *Text {
	t := all.Text(first, f, view.Everything())
	t.isLatest = true
	return t
}

func (t *Text) extents() (all []extent) {
	for _, l := range t.logs {
		all = append(all, extent{l.Start, l.End, l.Truncation})
	}
	return all
}

// sizeKey differs for other formats and other schemas.
func (t *Text) sizeKey() uint64 {
	parts := []int64{int64(t.format)}
	for _, l := range t.logs {
		parts = append(parts, int64(l.format.Edition()))
	}
	return fingerprint.Of(parts...)
}

// keptState returns the state of the last snapshot if another text has found it, or else nil.
func (t *Text) keptState() *state {
	kept, ok := t.all.states.Get(t.first.ID())
	if !ok || time.Since(kept.found) > stateAge || !slices.Equal(kept.of, t.extents()) {
		return nil
	}
	return kept
}

// fixState finds the state, if the text needs one. It then takes no more snapshots.
func (t *Text) fixState(ctx context.Context) error {
	if !t.isLatest || t.state != nil {
		return nil
	}
	found := t.keptState()
	if found == nil {
		var err error
		if found, err = t.findState(ctx); err != nil {
			return err
		}
	}
	t.state = found
	for i := range t.logs {
		l := &t.logs[i]
		l.from, l.to = 0, 0
		l.isResolved = true
		if i < len(found.offsets) { // else it was added meanwhile
			l.latest = found.offsets[i]
			l.from, l.to = l.latest.Bounds()
		}
	}
	return nil
}

// findState reads the whole topic.
func (t *Text) findState(ctx context.Context) (*state, error) {
	if err := t.all.walks.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer t.all.walks.Release(1)
	if kept := t.keptState(); kept != nil { // the one that it has waited for
		return kept, nil
	}
	ranges := make([]search.Range, len(t.logs))
	for i, l := range t.logs {
		ranges[i] = search.Range{Log: t.all.Source.NewReader(l.Partition, source.FillsCache), Format: l.format, From: l.Start, To: l.End}
	}
	found := &state{of: t.extents(), found: time.Now()}
	latest, err := t.merger(0).Latest(ctx, ranges, walkMemory, func(ctx context.Context) ([]int64, error) {
		err := t.refresh(ctx, true)
		return t.ends(), err
	})
	if err = errors.Join(err, t.checkLogs()); err != nil {
		return nil, err
	}
	if latest.Warning != nil {
		t.all.WarnOfLatest(t.topic(), latest.Warning)
	}
	found.offsets = latest.Offsets
	var memory int64
	for i, offsets := range latest.Offsets {
		found.of[i].end = latest.Ends[i]
		memory += offsets.Memory()
	}
	t.all.states.Add(t.first.ID(), found, memory)
	return found, nil
}

// keptSize returns the length of a text with a state, if it was measured before.
func (t *Text) keptSize() (bytes int64, ok bool) {
	of := t.state
	if of == nil {
		of = t.keptState()
	}
	if of == nil {
		return 0, false
	}
	size, ok := of.sizes.Load(t.sizeKey())
	if !ok {
		return 0, false
	}
	return size.(int64), true
}

// unmeasuredState returns about how many bytes measuring a text with a state would read.
func (t *Text) unmeasuredState(ctx context.Context, most int64) (int64, error) {
	if _, ok := t.keptSize(); ok {
		return 0, nil
	}
	if err := t.resolve(ctx); err != nil {
		return 0, err
	}
	offsets, bytes := t.unread()
	if bytes > 0 || offsets == 0 {
		return bytes, nil
	}
	return t.unmeasuredLogs(ctx, most) // the brokers don't tell their sizes
}

// countState returns the length of a text with a state.
func (t *Text) countState(ctx context.Context) (int64, error) {
	if bytes, ok := t.keptSize(); ok {
		return bytes, nil
	}
	bytes, err := t.countOn(ctx, t.index.end, t.index.next.from)
	if err == nil {
		t.state.sizes.Store(t.sizeKey(), bytes)
	}
	return bytes, err
}
