package view

import (
	"math"

	"klogfs/logstore/segment"
)

// seekSelected returns the position in a segment before which no record is selected.
func seekSelected(seg *segment.Segment, s *Selection) (int64, error) {
	pos, err := seekBatch(seg, s.From)
	if err != nil || s.Since == math.MinInt64 {
		return pos, err
	}
	batches, since, err := seg.BatchesSince(s.Since)
	if len(batches) > 0 {
		since = batches[0].Pos
	}
	return max(pos, since), err
}

// seekBatch returns the position of the first batch of a segment that may have an offset or a later
// one. If damage comes before that batch and may have had the offset, it returns the position of the
// damage. If no batch has the offset, it returns the position of the last batch, because offsets may
// be missing after it.
func seekBatch(s *segment.Segment, offset int64) (int64, error) {
	if offset <= s.Base {
		return 0, nil
	}
	pos, err := s.SeekOffset(offset)
	if err != nil {
		return 0, err
	}
	w := s.Walk(pos)
	defer w.Close()
	w.Want(offset)
	damage := int64(-1)
	for w.Next() {
		switch {
		case w.Err != nil:
			if damage < 0 {
				damage = w.Pos
			}
		case w.Header.LastOffset() < offset:
			damage = -1
		case damage >= 0 && w.Header.LeastOffset() > offset:
			return damage, nil
		default:
			return w.Pos, nil
		}
	}
	if damage >= 0 && offset >= s.Next() {
		return w.Stop, w.IOErr // the damage had lower offsets
	}
	if damage >= 0 {
		return damage, w.IOErr
	}
	return max(w.Pos, pos), w.IOErr
}
