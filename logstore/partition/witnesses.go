package partition

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"path/filepath"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// hasGaps reports whether offsets are likely to be missing between the batches of the log.
func (p *Log) hasGaps() bool { return p.Dir.Mirror || p.EverCleaned() }

// ConfirmedEnd is like EndOffset, but leaves out a last batch that follows a gap if nothing confirms its base offset.
// That can only be in a log that another process writes.
func (p *Log) ConfirmedEnd() int64 {
	end := p.EndOffset()
	if segs := p.Segments(); len(segs) > 0 {
		end = min(end, segs[len(segs)-1].ConfirmedNext())
	}
	return end
}

// witnesses returns the base offsets that the files of the log and of its directory suggest for the last batch of a
// segment. The batch before it ends at the offset before. A file that can't be read suggests nothing.
func (p *Log) witnesses(s *segment.Segment, h *batch.Header, before, durable int64) []int64 {
	if durable == h.NextOffset() {
		return []int64{h.BaseOffset} // the usual case with a real gap, in which nothing must be read
	}
	var bases []int64
	if before >= p.gaplessNow() {
		bases = append(bases, before)
	}
	offsets := int64(h.LastOffsetDelta) + 1
	if next, ok := p.baseAfter(s); ok {
		return append(bases, next-offsets) // it may be compacted, so that former ends of the log lie in gaps
	}
	cleaned, _ := p.Dir.Cleaned(p.Env.TopicPartition)
	if cleaned == gapsAnywhere {
		cleaned = durable
	}
	epochs, _ := p.ReadEpochs()
	for _, end := range p.formerEnds(h, epochs, durable) {
		if end < cleaned && end != h.NextOffset() {
			continue
		}
		bases = append(bases, end-offsets)
		// A log can't have ended within a gap. Then this copy of it is short, too.
		inGap := end > before+offsets && end < h.BaseOffset
		if inGap && bits.OnesCount64(uint64(before^h.BaseOffset)) == 1 {
			bases = append(bases, before)
		}
	}
	for _, start := range p.starts(h, epochs) {
		if start >= cleaned || start == h.BaseOffset {
			bases = append(bases, start)
		}
	}
	return bases
}

// baseAfter returns the base offset of the segment after s, if s is one of the log's segments and not the last.
func (p *Log) baseAfter(s *segment.Segment) (int64, bool) {
	segs := *p.segs.Load() // the log may be being opened
	if i := slices.Index(segs, s); i >= 0 && i+1 < len(segs) {
		return segs[i+1].Base, true
	}
	return 0, false
}

// gaplessNow is like gapless, but also for a store that is only read. It reads the files again, because the process
// that writes the store may have begun to compact the log.
func (p *Log) gaplessNow() int64 {
	if p.Dir.Mirror {
		return math.MaxInt64
	}
	if p.Env.Own {
		return p.gapless()
	}
	store, err := layout.ParseStoreMetadata(p.readRootFile(layout.MarkerFile))
	if err != nil {
		return math.MaxInt64 // it is a broker's directory
	}
	record, ok := store.Topics[p.Env.TopicPartition.Topic]
	durable, err := p.Dir.ReadRecoveryPoint(p.Env.TopicPartition)
	if !ok || err != nil || record.Adopted || record.ID != p.TopicID() {
		return math.MaxInt64
	}
	return p.gaplessWith(&record, durable)
}

// formerEnds returns offsets at which the log once ended. However stale such an offset is, a batch ends there, unless
// that was compacted away or lost.
func (p *Log) formerEnds(h *batch.Header, epochs []layout.Epoch, durable int64) []int64 {
	highWatermarks, _ := layout.ParseOffsets(p.readRootFile(layout.HighWatermarkFile))
	ends := []int64{durable, highWatermarks[p.Env.TopicPartition]}
	if i := slices.IndexFunc(epochs, func(e layout.Epoch) bool { return e.Epoch > h.PartitionLeaderEpoch }); i >= 0 {
		ends = append(ends, epochs[i].StartOffset)
	}
	files, _ := p.Env.Disk.List(p.Env.Dir)
	for _, f := range files {
		if at, suffix, ok := layout.ParseSegmentFile(f.Name); ok && suffix == layout.SuffixProducers {
			ends = append(ends, at)
		}
	}
	const lastOffsetSize = 8
	bookmark, _ := layout.ReadFile(p.Env.Disk, p.Path(layout.BookmarkFile))
	if len(bookmark) >= identitySize && bytes.Equal(bookmark[lastOffsetSize:identitySize], batchIdentity(h)[lastOffsetSize:]) {
		ends = append(ends, int64(binary.BigEndian.Uint64(bookmark))+1)
	}
	return ends
}

// starts returns offsets at which a batch began: the first one of its epoch, or the first one after offsets that a mirror
// has missed. An epoch can also begin before a gap, in a mirror and at the start of a log.
func (p *Log) starts(h *batch.Header, epochs []layout.Epoch) []int64 {
	var starts []int64
	for i, e := range epochs {
		if e.Epoch == h.PartitionLeaderEpoch && (e.StartOffset == h.BaseOffset || i > 0 && !p.Dir.Mirror) {
			starts = append(starts, e.StartOffset)
		}
	}
	if mirror, err := layout.ParseMirror(p.readRootFile(layout.MirrorFile)); err == nil {
		for _, missed := range mirror.Missed[p.TopicID()][p.Env.TopicPartition.Partition] {
			starts = append(starts, missed.To)
		}
	}
	return starts
}

// readRootFile returns the content of a file of the log directory, or nil if it can't be read.
func (p *Log) readRootFile(name string) []byte {
	file, _ := layout.ReadFile(p.Env.Disk, filepath.Join(p.Dir.Path, name))
	return file
}
