package verdict

import (
	"cmp"
	"slices"
)

const (
	// largestFetch is the most that shares a request with other partitions.
	largestFetch = 1 << 20
	// gapFetch is how much is fetched where the backup has no batch.
	gapFetch = 64 << 10
	// All partitions share these: the bytes for logs that are so small that one fetch is cheaper than samples, and the
	// samples between the ends of the others.
	smallLogBytes = 32 << 20
	innerSamples  = 1024
	// mostInnerSamples is the limit for one partition.
	mostInnerSamples = 14
)

// sampling is the size of all partitions that share the samples.
type sampling struct {
	partitions int
	// sealed counts the segments except the last of each log.
	sealed int
	bytes  int64
}

func samplingOf(pairs []*pair) sampling {
	s := sampling{partitions: len(pairs)}
	for _, p := range pairs {
		s.sealed += max(len(p.log.Segments())-1, 0)
		s.bytes += p.log.Bytes()
	}
	return s
}

// inner returns evenly spaced offsets. A large log gets them even among thousands of small ones.
func (s sampling) inner(p *pair) (offsets []int64) {
	bySize := int(innerSamples * p.log.Bytes() / max(s.bytes, 1))
	n := min(max(innerSamples/s.partitions, bySize), mostInnerSamples)
	step := float64(p.commonEnd()-p.cluster.From) / float64(n+1)
	for i := range n {
		offsets = append(offsets, p.cluster.From+int64(step*float64(i+1)))
	}
	return offsets
}

// segments returns the first offsets of a log's segments, because a whole file is what gets replaced. If there are too many,
// it takes every nth.
func (s sampling) segments(p *pair) (offsets []int64) {
	const ofAll, ofOne = 1024, 64
	segments := p.log.Segments()
	n := 1 + max(s.sealed/ofAll, len(segments)/ofOne)
	for i := n; i < len(segments); i += n {
		offsets = append(offsets, segments[i].Base)
	}
	return offsets
}

// plan returns the spans to compare, in order. A sample has the first and the last batch that both sides should have, some
// in between, and those where a segment may be missing. A span whose bytes are 0 is one batch.
func (c *comparison) plan(p *pair, all sampling) ([]span, error) {
	from := p.cluster.From
	to := p.commonEnd()
	size := int(min(p.log.Bytes(), largestFetch))
	if c.opts.All {
		return []span{{from: from, to: to, bytes: max(size, gapFetch)}}, nil
	}
	gaps, err := reading(c, func() ([]int64, error) { return segmentGaps(p.log) })
	spans := []span{sampleAt(from, 0), sampleAt(to-1, 0)}
	if size < min(smallLogBytes/all.partitions, largestFetch) {
		spans[0].bytes = size
	}
	for _, offset := range slices.Concat(all.inner(p), all.segments(p)) {
		if from <= offset && offset < to {
			spans = append(spans, sampleAt(offset, 0))
		}
	}
	for _, gap := range gaps {
		if from <= gap && gap < to {
			spans = append(spans, sampleAt(gap, gapFetch))
		}
	}
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	return spans, err
}

func sampleAt(offset int64, bytes int) span { return span{from: offset, to: offset + 1, bytes: bytes} }

// batchSize returns how much to fetch to get the batch at an offset. If that is too little, it takes a request of its own.
func (c *comparison) batchSize(p *pair, offset int64) (int, error) {
	return reading(c, func() (int, error) {
		return withReader(p.log, func(r *reader) (int, error) {
			h, err := r.batchFrom(offset)
			if h == nil || h.LeastOffset() > offset {
				return gapFetch, err
			}
			size := h.Size()
			if h.Count <= h.LastOffsetDelta { // the leader may have cleaned less
				size = max(size, gapFetch)
			}
			return min(size, fetchMemory), nil
		})
	})
}

// reading calls a function that reads the backup. Few run at once, because each needs buffers and open files.
func reading[T any](c *comparison, read func() (T, error)) (T, error) {
	c.readers <- struct{}{}
	defer func() { <-c.readers }()
	result, err := read()
	if err != nil {
		return result, localError{err}
	}
	return result, nil
}
