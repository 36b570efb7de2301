package partition

import (
	"log/slog"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// restoreIndexes rebuilds the index files that are missing in our own log or have an impossible
// size. Other damage is found when an index is used.
func (p *Log) restoreIndexes(files []disk.Info) {
	segs := p.Segments()
	whole := make(map[int64]int, len(segs))
	for _, info := range files {
		base, suffix, ok := layout.ParseSegmentFile(info.Name)
		if ok && (suffix == layout.SuffixOffset && info.Size%index.OffsetEntrySize == 0 ||
			suffix == layout.SuffixTime && info.Size%index.TimeEntrySize == 0 && info.Size > 0) {
			whole[base]++
		}
	}
	const kinds = 2
	for _, s := range segs[:len(segs)-1] {
		if whole[s.Base] == kinds || s.HasSwapSuffix() || s.Size() == 0 {
			continue
		}
		if err := s.LoadIndexes(); err != nil {
			p.Env.Log.Warn("index not rebuilt, will retry on next use", slog.Int64("segment", s.Base), slog.Any("cause", err))
		}
	}
}

// saveIndexes writes the index files of a sealed segment whose indexes had to be rebuilt from the
// log. If the log is being changed, it does nothing: the next reader will rebuild them again.
func (p *Log) saveIndexes(s *segment.Segment, offsets, times []byte) {
	if !p.Env.Own || s.HasSwapSuffix() || !s.Sealed() || !p.Dir.Changes.TryRLock() {
		return
	}
	defer p.Dir.Changes.RUnlock()
	if !p.mu.TryLock() {
		return
	}
	defer p.mu.Unlock()
	if s.Gone() || p.Shared.Closed.Load() {
		return
	}
	for suffix, entries := range map[string][]byte{layout.SuffixOffset: offsets, layout.SuffixTime: times} {
		if err := layout.ReplaceFile(p.Env.Disk, s.Path(suffix), entries); err != nil {
			p.Env.Log.Warn("index not written, will rebuild it on next use", slog.Int64("segment", s.Base), slog.Any("cause", err))
		}
	}
}
