package view

import (
	"sort"

	"klogfs/logstore/partition"
)

// Part returns the view of those records of v whose offsets are from one up to, but not including, another.
func (v *View) Part(from, to int64) *View {
	s := Everything()
	if v.selection != nil {
		s = *v.selection
	}
	s.From, s.To = max(s.From, from), min(s.To, to)
	return v.with(s)
}

// Before returns the first offset of a batch that is at least some bytes of the log before an offset. At the
// beginning of the view it returns the first offset.
func (v *View) Before(offset, bytes int64) (int64, error) {
	first := v.views.Log.LogStartOffset()
	if v.selection != nil {
		first = max(first, v.selection.From)
	}
	found, err := partition.Retry(v.views.Log, func() (int64, error) { return v.before(offset, bytes) })
	return max(found, first), err
}

func (v *View) before(offset, bytes int64) (int64, error) {
	segments := v.views.Log.Segments()
	i := sort.Search(len(segments), func(i int) bool { return segments[i].Base >= offset }) - 1
	if i < 0 {
		return 0, nil
	}
	end := segments[i].Size()
	if offset < segments[i].Next() {
		var err error
		if end, err = segments[i].SeekOffset(offset); err != nil {
			return 0, err
		}
	}
	at := end - bytes
	for ; at < 0 && i > 0; at += end {
		i--
		end = segments[i].Size()
	}
	found, err := segments[i].SeekPosition(at)
	if err != nil || found == 0 {
		return segments[i].Base, err
	}
	h, err := segments[i].Header(found)
	return h.LeastOffset(), err
}
