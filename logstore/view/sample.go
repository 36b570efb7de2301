package view

import (
	"context"
	"errors"
	"math"
	"math/bits"
	"runtime"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

const (
	mostSamples = 1024
	// sampledBytes limits how much of the log is decoded for samples, and plainBytes how much of the batches
	// without compression. The text of others of these is assumed to be alike. But leastBatches are always
	// decoded, because large batches can be very different.
	sampledBytes = 2 << 20
	plainBytes   = 512 << 10
	leastBatches = 24
	// fallbackPerByte is assumed if no sample could be read.
	fallbackPerByte = 10
	// decodedPerByte is how much longer a value is assumed to get with the names from its schema.
	decodedPerByte = 10
)

// samples estimates the ratio of text to log from a few batches.
type samples struct {
	// format measures the samples.
	format format.Formatter

	// taking is held by those who wait for new samples.
	taking locks.Mutex[locks.TextSampling]

	mu    locks.Mutex[locks.TextSamplesMu]
	log   logState // when the samples were taken
	found []sample
	plain sample // the sum of the decoded batches without compression
	// decoded is how many batches were decoded, and bytes their size.
	decoded, bytes int64
}

// logState is the size of a log, and where it ended.
type logState struct {
	size     int64 // 0 if it is unknown
	lastBase int64 // the base offset of the last segment
	lastSize int64
}

func stateOf(segments []*segment.Segment) logState {
	var state logState
	for _, s := range segments {
		state.lastBase, state.lastSize = s.Base, s.Size()
		state.size += state.lastSize
	}
	return state
}

// hasChanged reports whether more than an eighth of a log was appended since, or removed.
func (l *logState) hasChanged(segments []*segment.Segment, size int64) bool {
	var appended int64
	for i := len(segments) - 1; i >= 0 && segments[i].Base >= l.lastBase; i-- {
		appended += segments[i].Size()
		if segments[i].Base == l.lastBase {
			appended -= l.lastSize
		}
	}
	removed := l.size + appended - size
	return l.size == 0 || appended+removed > size/8
}

// sample is a part of the log: its size, and the length of its text in each format.
type sample struct {
	size float64
	text [format.Count]float64
}

func (s *sample) add(other *sample, factor float64) {
	s.size += factor * other.size
	for f := range s.text {
		s.text[f] += factor * other.text[f]
	}
}

// perByte returns the likely and an upper estimate of how many bytes of text there are for a byte of the log. It takes new
// samples if much of the log has changed.
func (s *samples) perByte(log *partition.Log, f format.Format) (likely, upper float64) {
	segments := log.Segments()
	now := stateOf(segments)
	s.taking.Lock()
	defer s.taking.Unlock()
	if now.size > 0 && s.log.hasChanged(segments, now.size) {
		s.mu.Lock()
		s.log, s.found, s.plain, s.decoded, s.bytes = now, nil, sample{}, 0, 0
		s.mu.Unlock()
		s.take(segments, now.size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.found) == 0 && s.format.Schemas != nil { // the samples may still wait for a schema
		return 1, fallbackPerByte * decodedPerByte
	}
	return ratios(s.found, f)
}

// take takes samples that are spread evenly over the log. After lookTime it returns, and later samples only
// count for the next estimate.
func (s *samples) take(segments []*segment.Segment, size int64) {
	limit := timelimit.Of(lookTime)
	disk.WaitAtMost(limit, func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		var g errgroup.Group
		g.SetLimit(4 * runtime.GOMAXPROCS(0)) // most of them wait for the disk
		for i := range uint32(mostSamples) {
			// The reversed bits of 0, 1, 2 … are spread evenly at every moment.
			seg, at := positionIn(segments, int64(float64(bits.Reverse32(i))/(1<<32)*float64(size)))
			g.Go(func() error {
				if ctx.Err() == nil {
					s.takeAt(ctx, seg, at)
				}
				return nil // a damaged batch doesn't matter, because there are enough others
			})
		}
		_ = g.Wait() // the functions return no errors
	})
}

// positionIn returns the segment and the position in it for a position in the whole log.
func positionIn(segments []*segment.Segment, at int64) (*segment.Segment, int64) {
	for _, seg := range segments[:len(segments)-1] {
		if at < seg.Size() {
			return seg, at
		}
		at -= seg.Size()
	}
	return segments[len(segments)-1], at
}

// takeAt takes the batches near a position of a segment as a sample: those from one entry of the offset
// index to the next. The first one alone would be a bad sample, because it often follows a large batch, and
// is small.
func (s *samples) takeAt(ctx context.Context, seg *segment.Segment, at int64) {
	const indexInterval = 4096 // Kafka's default
	pos, h, err := seg.Near(at)
	var taken sample
	for err == nil && taken.size <= indexInterval {
		if err = s.addBatch(ctx, seg, pos, &h, &taken); err != nil {
			return
		}
		pos += int64(h.Size())
		if pos >= seg.Size() {
			break
		}
		h, err = seg.Header(pos)
	}
	if taken.size > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.found = append(s.found, taken)
	}
}

// errEnough is returned if no more batches must be decoded.
var errEnough = errors.New("enough samples")

// next returns other batches whose text is like that of the next batch, or an empty sample if the next batch
// must be decoded. It returns errEnough if that would be too much.
func (s *samples) next(size int64, plain bool) (sample, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.decoded >= leastBatches {
		if plain && s.plain.size >= plainBytes {
			return s.plain, nil
		}
		if s.bytes > sampledBytes {
			return sample{}, errEnough
		}
	}
	s.decoded++
	s.bytes += size
	return sample{}, nil
}

// addBatch adds a batch to a sample.
func (s *samples) addBatch(ctx context.Context, seg *segment.Segment, pos int64, h *batch.Header, to *sample) error {
	size := float64(h.Size())
	plain := h.Attributes.Codec() == batch.CodecNone
	if h.Attributes.Control() {
		to.size += size
		return nil
	}
	known, err := s.next(int64(h.Size()), plain)
	if err != nil {
		return err
	}
	if known.size > 0 {
		to.add(&known, size/known.size)
		return nil
	}
	decoded := sample{size: size}
	if err := decoded.decode(ctx, s.format, seg, pos, h.Size()); err != nil {
		return err
	}
	to.add(&decoded, 1)
	if plain {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.plain.add(&decoded, 1)
	}
	return nil
}

// decode sets the lengths of the text of a batch.
func (s *sample) decode(ctx context.Context, f format.Formatter, seg *segment.Segment, pos int64, size int) error {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	if err := seg.DecodeBatch(d, pos, size); err != nil {
		return err
	}
	var sizes format.Sizes
	if err := sizes.AddRecords(f, &d.Records); err != nil {
		return err
	}
	for f, text := range sizes {
		s.text[f] = float64(text)
	}
	return nil
}

// ratios returns the samples' ratio of text to log, and an upper estimate by how much they differ from it.
func ratios(found []sample, f format.Format) (likely, upper float64) {
	size, text := 0.0, 0.0
	for i := range found {
		size += found[i].size
		text += found[i].text[f]
	}
	if size == 0 {
		return 1, fallbackPerByte
	}
	ratio, squares := text/size, 0.0
	for i := range found {
		rest := found[i].text[f] - ratio*found[i].size
		squares += rest * rest
	}
	const sigmas = 6
	return ratio, 1.05*ratio + sigmas*math.Sqrt(squares)/size
}
