package remote

import (
	"context"
	"math"
	"sync"

	"klogfs/internal/base/recycle"
	"klogfs/logstore/view"
)

// exactBytes is how much is fetched to know the exact size of a text.
const exactBytes = 1 << 20

// Announce implements textfile.Text. It measures the text if that needs about exactBytes of the log at most.
func (t *Text) Announce(ctx context.Context) (view.Size, error) {
	if l := t.lookedUp.Load(); l.isCurrent(t.p.state()) {
		return l.size, nil
	}
	isSmall, err := t.firstLook(ctx)
	if err != nil {
		return view.Size{}, err
	}
	log := t.p.state()
	x, err := t.prepare(ctx, min(log.start, log.end), log.end)
	if err != nil {
		return view.Size{}, err
	}
	end := min(log.end, x.only.To)
	budget := int64(measuredBytes)
	if !isSmall {
		budget, err = x.budget(ctx, end)
	}
	if err == nil && budget > 0 {
		err = x.measure(ctx, end, budget)
	}
	if err != nil {
		return view.Size{}, err
	}
	known, _ := x.measured()
	if known.offset >= end {
		return view.Size{Bytes: known.pos, Exact: true, Next: end}, nil
	}
	s, err := x.sample(ctx, end, len(samplePlaces))
	if err != nil {
		return view.Size{}, err
	}
	return view.Size{Bytes: 2*(known.pos+x.estimate(ctx, s, end-known.offset)) + 1, Next: end}, nil
}

// SizeContext returns the length of the text. What it fetches stays in the cache.
func (t *Text) SizeContext(ctx context.Context) (int64, error) { return t.Open().SizeContext(ctx) }

// Unmeasured returns about how many bytes of the log SizeContext would fetch.
func (t *Text) Unmeasured(ctx context.Context, _ int64) (int64, error) {
	x := t.index.Load()
	known, _ := x.measured()
	log := t.p.state()
	end := min(log.end, x.only.To)
	if known.offset >= end {
		return 0, nil
	}
	s, err := x.sample(ctx, end, len(samplePlaces))
	bytes := s.logBytes(end - known.offset)
	switch disk := t.p.diskSize(ctx); {
	case disk.isPartial():
		if local := end - max(known.offset, disk.localStart); float64(local) > 0.9*float64(log.end-disk.localStart) {
			bytes = max(bytes, s.logBytes(max(disk.localStart-known.offset, 0))+float64(disk.bytes))
		}
	case disk.bytes > 0:
		// Samples overrate a compacted log, and may miss large records. The size on disk is right for the whole log.
		share := float64(end-known.offset) / float64(max(log.end-log.start, 1))
		if bytes = min(bytes, float64(disk.bytes)); share > 0.9 {
			bytes = max(bytes, share*float64(disk.bytes))
		}
	}
	return int64(bytes), err
}

// budget returns how many bytes of the log to measure for a size. It is 0 if they probably wouldn't be enough.
func (x *index) budget(ctx context.Context, end int64) (int64, error) {
	const fewOffsets, manyOffsets = 16, 50_000
	known, _ := x.measured()
	budget, span := int64(exactBytes), end-known.offset
	if span <= fewOffsets {
		return budget, nil
	}
	disk := sync.OnceValue(func() diskSize { return x.p.diskSize(ctx) })
	if span > manyOffsets { // the estimate will need it, so it is asked for together with the first sample
		go disk()
		defer disk()
	}
	for _, count := range []int{1, len(samplePlaces)} {
		if s, err := x.sample(ctx, end, count); err != nil || s.logBytes(span) <= 2*float64(budget) {
			return budget, err
		}
	}
	if d := disk(); d.bytes > 0 && d.bytes <= budget && !d.isPartial() { // a compacted log
		return budget, nil
	}
	return 0, nil
}

// IsExact reports whether Announce returns the length of the text. It fetches nothing, and goes by what was known about
// the log when it was last asked.
func (t *Text) IsExact(ctx context.Context) (bool, error) {
	log, from := t.p.state(), t.key.only.From
	if x := t.current(ctx); x != nil {
		known, _ := x.measured()
		from = known.offset
	}
	span := min(log.end, t.key.only.To) - max(from, log.start)
	bytes := float64(log.disk.bytes) * float64(span) / float64(max(log.end-log.start, 1))
	return span <= 0 || bytes > 0 && bytes <= exactBytes && !log.disk.isPartial(), nil
}

// measure measures the text up to an offset. It stops early if that needs more than about some bytes of the log, and of
// text. Damaged batches take no room.
func (x *index) measure(ctx context.Context, end, budget int64) error {
	const overhead, mostText = 4, 64 // in budgets; a short line has more bytes in the log, and a compressed one fewer
	s := stream{x: x, skipBelow: math.MaxInt64, end: math.MaxInt64, lazy: budget < math.MaxInt64}
	defer s.free()
	defer func() { recycle.Put(s.text) }()
	s.at, s.truncation = x.measured()
	for start := s.at.pos; s.at.offset < end; {
		text, done, between := s.at.pos-start, s.fetched.done, s.at.offset >= s.extent.next
		if between && (done > budget && text > budget || done/overhead > budget) || text/mostText > budget {
			return nil
		}
		if more, err := s.step(ctx, scanBytes); !more {
			return err
		}
	}
	s.noteEnd()
	return nil
}
