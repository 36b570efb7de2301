package remote

import (
	"context"
	"math"
	"sync"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/format"
)

const (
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

// sample returns at least count samples of the text that isn't measured, or fewer if they are large and the log isn't
// tiered. It takes new ones if the text has grown much.
func (x *index) sample(ctx context.Context, end int64, count int) (samples, error) {
	x.lock()
	s, from := x.samples, x.end.offset
	x.mu.Unlock()
	if s.count == 0 || end-s.end > (end-from)/8 {
		s = samples{end: end}
	}
	var reads []sampleRead
	for ; s.count < count && (s.bytes < sampledBytes || s.count == 1 && s.bytes < singleBytes || x.p.diskSize(ctx).isPartial()); s.count++ {
		if len(reads) == 0 {
			reads = x.readSamples(ctx, samplePlaces[s.count:][:min(s.missing(x.p.topic), count-s.count)], from, end)
		}
		c, err := reads[0].extent, reads[0].err
		reads = reads[1:]
		if err != nil {
			return s, err
		}
		text, err := x.textSize(ctx, c)
		if err != nil {
			return s, err
		}
		s.offsets, s.bytes, s.text = s.offsets+float64(c.next-c.from), s.bytes+float64(c.size), s.text+text
		x.noteSeen(c.size, int64(text))
		s.perByte = max(s.perByte, text/float64(max(len(c.batches), 1)))
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.samples = s
	return s, nil
}

// missing returns how many more samples are probably needed, at least 1.
func (s *samples) missing(t *Topic) int {
	if usual := t.fetchedBatchBytes.Load(); s.count == 0 && usual > 0 && usual < singleBytes {
		return int(sampledBytes/usual) + 2
	}
	return max(int(math.Ceil((sampledBytes-s.bytes)*float64(s.count)/max(s.bytes, 1))), 1)
}

type sampleRead struct {
	extent extent
	err    error
}

// readSamples reads a batch at each of some places between two offsets, in one round trip.
func (x *index) readSamples(ctx context.Context, places []float64, from, end int64) []sampleRead {
	reads := make([]sampleRead, len(places))
	var wg sync.WaitGroup
	for i, place := range places {
		offset := from + int64(place*float64(max(end-1-from, 0)))
		if c, ok := x.p.sampleHead(offset); ok {
			reads[i].extent = c
			continue
		}
		wg.Go(func() { reads[i].extent, reads[i].err = x.p.read(ctx, offset, 1) })
	}
	wg.Wait()
	return reads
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
var leastPerByte = [format.Count]float64{format.Values: 1, format.JSONL: 2, format.TSV: 1, format.Decoded: 1, format.Rows: 2}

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

// noteSeen notes the length of the text of some bytes of the log.
func (x *index) noteSeen(bytes, text int64) {
	seen := &x.p.topic.seen[x.format.Format]
	seen.bytes.Add(bytes)
	seen.text.Add(text)
}

// textPerByte implements source.WholeTopics.TextPerByte.
func textPerByte(p source.Partition, f format.Format) float64 {
	seen := &p.(*Partition).topic.seen[f]
	return float64(seen.text.Load()) / float64(max(seen.bytes.Load(), 1))
}

// Estimate implements source.Text. After listedSize, the samples of another partition save the round trips for its own.
func (t *Text) Estimate(ctx context.Context) (int64, error) {
	x, log := t.index.Load(), t.p.state()
	known, _ := x.measured()
	end := min(log.end, x.only.To)
	offsets := float64(max(end-known.offset, 0))
	x.mu.Lock()
	isSampled := x.samples.count > 0
	x.mu.Unlock()
	perOffset := textPerByte(t.p, x.format.Format) * log.disk.perOffset()
	if !isSampled && perOffset > 0 && log.start == 0 { // else the disk may still have deleted records
		return known.pos + int64(perOffset*offsets), nil
	}
	s, err := x.sample(ctx, end, len(samplePlaces))
	text := s.text / max(s.offsets, 1) * offsets
	if log.disk.perOffset() > 0 { // samples overrate a compacted log
		text = min(text, s.text/max(s.bytes, 1)*float64(log.disk.bytes))
	}
	return known.pos + int64(text), err
}
