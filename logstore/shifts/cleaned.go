package shifts

import "klogfs/batch"

// MayBeSame reports whether two batches that end at the same offset may be one, of which a cleaner has changed a copy. Only
// batches of format 2 show that they were cleaned. For the others, compacted tells whether that is possible.
func MayBeSame(a, b *batch.Header, compacted bool) bool {
	if a.Magic != batch.Magic || b.Magic != batch.Magic {
		return a.Magic != b.Magic || a.CRC == b.CRC || compacted // a cleaner converts old formats
	}
	cleaned := func(h *batch.Header) bool { return h.Count <= h.LastOffsetDelta || h.Attributes.HasDeleteHorizon() }
	return a.BaseOffset == b.BaseOffset && a.PartitionLeaderEpoch == b.PartitionLeaderEpoch && (a.CRC == b.CRC || cleaned(a) || cleaned(b))
}
