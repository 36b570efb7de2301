package remote

import (
	"context"
	"math"

	"klogfs/batch"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

const (
	// exactBytes is how much is fetched to know the exact size of a text.
	exactBytes = 1 << 20
	// sampledBytes is how much of the log is enough for an estimate. A single batch must have singleBytes for that.
	sampledBytes, singleBytes = 48 << 10, 256 << 10
	// spareBytes is added to each estimate, for what the samples have missed.
	spareBytes = 256 << 20
)

// samplePlaces tells where samples are taken, as shares of the offsets. The end comes first, because tail needs that
// batch anyway.
var samplePlaces = []float64{1, 0.5, 0, 0.25, 0.75}

// samples is the sum of some batches of a log.
type samples struct {
	// count is how many were taken, when the text ended at the offset end.
	count int
	end   int64
	// They have so many offsets, bytes of the log and bytes of text. perByte is the most text that one has for a byte.
	offsets, bytes, text, perByte float64
}

// logBytes returns about how many bytes of the log some offsets have.
func (s *samples) logBytes(offsets int64) float64 {
	return s.bytes / max(s.offsets, 1) * float64(offsets)
}

// Announce implements textfile.Text. It measures the text if that needs about exactBytes of the log at most.
func (t *Text) Announce(ctx context.Context) (view.Size, error) {
	x, end, err := t.update(ctx)
	if err != nil {
		return view.Size{}, err
	}
	budget, err := x.budget(ctx, end)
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

// update asks for the ends of the log. It returns the index, and the offset where the text ends now.
func (t *Text) update(ctx context.Context) (x *index, end int64, err error) {
	start, end, err := t.p.Bounds(ctx)
	if err == nil {
		x, err = t.prepare(ctx, start, end)
	}
	if err != nil {
		return nil, 0, err
	}
	return x, min(end, x.only.To), nil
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
	const fewOffsets = 16
	known, _ := x.measured()
	budget, span := exactBytes+x.searched, end-known.offset
	if span <= fewOffsets {
		return budget, nil
	}
	for _, count := range []int{1, len(samplePlaces)} {
		if s, err := x.sample(ctx, end, count); err != nil || s.logBytes(span) <= 2*float64(budget) {
			return budget, err
		}
	}
	if disk := x.p.diskSize(ctx); disk.bytes > 0 && disk.bytes <= budget && !disk.isPartial() { // a compacted log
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

// sample returns at least count samples of the text that isn't measured, or fewer if they are large and the log isn't
// tiered. It takes new ones if the text has grown much.
func (x *index) sample(ctx context.Context, end int64, count int) (samples, error) {
	x.lock()
	s, from := x.samples, x.end.offset
	x.mu.Unlock()
	if s.count == 0 || end-s.end > (end-from)/8 {
		s = samples{end: end}
	}
	for ; s.count < count && (s.bytes < sampledBytes || s.count == 1 && s.bytes < singleBytes || x.p.diskSize(ctx).isPartial()); s.count++ {
		c, err := x.p.read(ctx, from+int64(samplePlaces[s.count]*float64(max(end-1-from, 0))), 1)
		if err != nil {
			return s, err
		}
		text, err := x.textSize(ctx, c)
		if err != nil {
			return s, err
		}
		s.offsets, s.bytes, s.text = s.offsets+float64(c.next-c.from), s.bytes+float64(c.size), s.text+text
		s.perByte = max(s.perByte, text/float64(max(len(c.batches), 1)))
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.samples = s
	return s, nil
}

// textSize returns the length of the text of all records in an extent. Damaged batches have none.
func (x *index) textSize(ctx context.Context, c extent) (float64, error) {
	d := x.p.s.newDecoding(ctx)
	defer d.Release()
	var sizes format.Sizes
	for h, b := range batch.All(c.batches) {
		err := x.p.decode(d, h, b)
		if err == nil {
			err = sizes.AddRecords(x.format, &d.Records)
		}
		if err != nil && !batch.IsCorruption(err) {
			return 0, err
		}
	}
	return float64(sizes[x.format.Format]), nil
}

// leastPerByte is the text for a byte of the log that is assumed even if the samples have less.
var leastPerByte = [format.Count]float64{format.Values: 1, format.JSONL: 2, format.TSV: 1, format.Decoded: 1}

// estimate returns a length that the text of some offsets hardly exceeds. Records can be much larger than the few
// samples, so it also goes by the size of the log, if the user may know it.
func (x *index) estimate(ctx context.Context, s samples, offsets int64) int64 {
	const margin, wideMargin, mostCompression = 1.1, 4, 64
	text := s.text / max(s.offsets, 1) * float64(offsets)
	most := wideMargin * text
	perByte := max(s.perByte, leastPerByte[x.format.Format])
	switch size := x.p.diskSize(ctx); {
	case size.isPartial(): // only the samples tell about the rest
		most = max(most, wideMargin*perByte*s.logBytes(offsets)) + margin*perByte*float64(size.bytes)
	case size.bytes > 0:
		log, disk := x.p.state(), float64(size.bytes)
		share := float64(offsets) / float64(max(log.end-log.start, 1))
		most = margin * max(perByte*min(disk, wideMargin*(share*disk+spareBytes)), min(text, mostCompression*perByte*disk))
	}
	return int64(min(most+spareBytes, math.MaxInt64/8))
}

// measure measures the text up to an offset. It stops early if that needs more than about some bytes of the log, and of
// text. Damaged batches take no room.
func (x *index) measure(ctx context.Context, end, budget int64) error {
	const overhead, mostText = 4, 64 // in budgets; a short line has more bytes in the log, and a compressed one fewer
	s := stream{x: x, skipBelow: math.MaxInt64}
	defer s.free()
	s.at, s.truncation = x.measured()
	for start := s.at.pos; s.at.offset < end; {
		text, between := s.at.pos-start, s.at.offset >= s.extent.next
		if between && (s.done > budget && text > budget || s.done/overhead > budget) || text/mostText > budget {
			return nil
		}
		if more, err := s.step(ctx, scanBytes); !more {
			return err
		}
	}
	return nil
}
