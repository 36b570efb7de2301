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

// plan returns the spans to compare, in order. A sample has the first and the last batch that both sides should have, some
// in between, and those where a segment may be missing. A span whose bytes are 0 is one batch.
func (c *comparison) plan(p *pair, partitions int) ([]span, error) {
	from := p.cluster.From
	to := p.commonEnd()
	size := int(min(p.log.Bytes(), largestFetch))
	if c.opts.All {
		return []span{{from: from, to: to, bytes: max(size, gapFetch)}}, nil
	}
	gaps, err := reading(c, func() ([]int64, error) { return segmentGaps(p.log) })
	spans := []span{sampleAt(from, 0), sampleAt(to-1, 0)}
	if size < min(smallLogBytes/partitions, largestFetch) {
		spans[0].bytes = size
	}
	inner := min(innerSamples/partitions, mostInnerSamples)
	step := float64(to-from) / float64(inner+1)
	for i := range inner {
		spans = append(spans, sampleAt(from+int64(step*float64(i+1)), 0))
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
