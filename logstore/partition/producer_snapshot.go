package partition

import (
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"

	"klogfs/index"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// snapshotProducers writes a snapshot of the producers unless there is one
// (ProducerStateManager.takeSnapshot). Their state must be that at the offset at. The caller must
// hold mu.
func (p *Log) snapshotProducers(at int64, durable bool) error {
	name := p.Path(layout.SegmentFile(at, layout.SuffixProducers))
	if at <= p.snapshotAt {
		if !durable {
			return nil
		}
		return layout.SyncIfExists(p.Env.Disk, name) // rolls and recoveries don't sync it
	}
	err := layout.WriteFile(p.Env.Disk, name, index.AppendProducers(nil, p.producers.Entries()), durable)
	if err != nil {
		return errors.Join(err, layout.IgnoreMissing(p.Env.Disk.Remove(name)))
	}
	p.snapshotAt = at
	if durable && len(p.producers.ByID) > 0 {
		return p.Env.Disk.SyncDir(p.Env.Dir) // without producers, the previous snapshot is as good
	}
	return nil
}

// trySnapshot is like snapshotProducers, but only logs an error.
func (p *Log) trySnapshot(at int64) {
	if err := p.snapshotProducers(at, false); err != nil {
		p.Env.Log.Warn("can't write a producer snapshot, the next recovery will read more of the log", slog.Int64("offset", at), slog.Any("cause", err))
	}
}

// loadProducers sets the state of the producers at the log's end from the newest snapshot and the
// batches after it (UnifiedLog.rebuildProducerState). It rebuilds the transaction indexes of the
// segments that begin at or after the offset from.
func (p *Log) loadProducers(files []disk.Info, from int64) error {
	snapshots, err := p.usefulSnapshots(files, min(from, p.end.Load()))
	if err != nil {
		return err
	}
	p.producers, p.snapshotAt = txn.NewProducers(nil, p.end.Load()), p.LogStartOffset()
	if n := len(snapshots); n > 0 {
		p.snapshotAt = snapshots[n-1].offset
	} else if from == math.MaxInt64 {
		p.Txns.Track(p.producers)
		return p.assumeNoProducers()
	}
	p.active().ResumeTxnIndex(files)
	entries, at, err := p.newestValid(snapshots, from == math.MaxInt64)
	if err != nil {
		return err
	}
	p.producers = txn.NewProducers(entries, at)
	for _, s := range p.LiveSegments() {
		if s.Base >= from {
			p.trySnapshot(s.Base)
		}
		if s.Next() > at || s.Base >= from {
			if err := p.replayProducers(s, at, s.Base >= from); err != nil {
				return err
			}
		}
	}
	// Records can have old timestamps, and their producer may be about to send them again.
	if since := config.SubMs(p.Shared.Now(), p.Shared.Expiration); len(p.producers.ByID) > 0 && p.ModTime().UnixMilli() <= since {
		p.producers.Expire(since)
	}
	p.Txns.Track(p.producers)
	// After a roll, this snapshot is within a segment, and no sync makes it durable. Without
	// producers, the previous snapshot is as good.
	if from < math.MaxInt64 && len(p.producers.ByID) > 0 {
		p.trySnapshot(p.end.Load())
	}
	return nil
}

// assumeNoProducers is called for a log without snapshots after a clean shutdown. A log with
// idempotent producers would have one. It writes an empty snapshot for the last segment, so that
// the next start after a crash doesn't have to read the whole log.
func (p *Log) assumeNoProducers() error {
	if len(p.Segments()) < 2 {
		return nil
	}
	if err := p.snapshotProducers(p.active().Base, true); !IsFull(err) {
		return err
	}
	return nil // the log must open, so that its records can be deleted
}

// producerSnapshot is the file of a snapshot.
type producerSnapshot struct {
	offset, size int64
}

// usefulSnapshots lists the useful snapshots in order, and removes the others
// (ProducerStateManager.removeStraySnapshots, truncateAndReload). Those after the offset latest may
// be from before a truncation, or not durable. Of those that are not at the start of a segment,
// only the newest is useful, and only if it is within the last segment.
func (p *Log) usefulSnapshots(files []disk.Info, latest int64) ([]producerSnapshot, error) {
	segs, start := p.Segments(), p.LogStartOffset()
	var useful []producerSnapshot
	later := false
	stray := int64(-1)
	for _, info := range slices.Backward(files) {
		at, suffix, ok := layout.ParseSegmentFile(info.Name)
		if !ok || suffix != layout.SuffixProducers || info.Kind != disk.KindFile {
			continue
		}
		_, begins := slices.BinarySearchFunc(segs, at, func(s *segment.Segment, at int64) int { return int(max(min(s.Base-at, 1), -1)) })
		newest := stray < 0 && at > segs[len(segs)-1].Base
		if at > start && at <= latest && (begins || newest) {
			if !begins {
				stray = at
			}
			useful = append(useful, producerSnapshot{at, info.Size})
			continue
		}
		later = later || at > latest
		if err := layout.IgnoreMissing(p.Env.Disk.Remove(p.Path(info.Name))); err != nil {
			return nil, err
		}
	}
	slices.Reverse(useful)
	if later {
		return useful, p.Env.Disk.SyncDir(p.Env.Dir) // the log will reach that offset again
	}
	return useful, nil
}

// NewestSnapshot returns the newest snapshot of the producers that a broker made when it rolled one
// of these segments, and the index of the new segment. If no snapshot can be used, it returns 0.
func (p *Log) NewestSnapshot(segs []*segment.Segment) ([]index.ProducerEntry, int) {
	for i := len(segs) - 1; i > 0; i-- {
		if entries, err := p.ReadSnapshot(segs[i].Base); err == nil {
			return entries, i
		}
	}
	return nil, 0
}

// SnapshotAtEnd implements txn.Log.
func (p *Log) SnapshotAtEnd(segs []*segment.Segment) (_ []index.ProducerEntry, offset, pos int64, ok bool) {
	last := segs[len(segs)-1]
	pos = last.Size()
	offset = last.Next()
	if pos == 0 || offset != p.EndOffset() || pos != last.Size() { // it is just growing
		return nil, 0, 0, false
	}
	entries, err := p.ReadSnapshot(offset)
	return entries, offset, pos, err == nil
}

// ReadSnapshot reads the snapshot of the producers at an offset.
func (p *Log) ReadSnapshot(at int64) ([]index.ProducerEntry, error) {
	file, err := p.readFile(layout.SegmentFile(at, layout.SuffixProducers))
	if err != nil {
		return nil, err
	}
	return index.ParseProducers(file)
}

// newestValid returns the newest valid snapshot and its offset, or the offset of the first segment
// if there is none. After a clean shutdown, it recognizes a snapshot without producers by its size.
func (p *Log) newestValid(snapshots []producerSnapshot, clean bool) ([]index.ProducerEntry, int64, error) {
	for _, s := range slices.Backward(snapshots) {
		if clean && s.size == index.EmptySnapshotSize {
			return nil, s.offset, nil
		}
		entries, err := p.ReadSnapshot(s.offset)
		if err == nil || inbucket.Failed(err) {
			return entries, s.offset, err
		}
		name := layout.SegmentFile(s.offset, layout.SuffixProducers)
		p.Env.Log.Warn("removing invalid producer snapshot, state will be rebuilt from the log", slog.String("file", name), slog.Any("cause", err))
		if err := p.Env.Disk.Remove(p.Path(name)); err != nil {
			p.Env.Log.Warn("can't remove an invalid producer snapshot", slog.String("file", name), slog.Any("cause", err))
		}
	}
	return nil, p.LiveSegments()[0].Base, nil
}

// replayProducers updates the state of the producers with the batches of a segment from an offset
// on, and rebuilds the transaction index of the segment if reindex is set.
func (p *Log) replayProducers(s *segment.Segment, from int64, reindex bool) error {
	if !s.NoProducers() {
		pos, err := positionOf(s, from)
		if err == nil {
			err = p.producers.Replay(p, s, pos)
		}
		if err != nil {
			return err
		}
	}
	if !reindex {
		return nil
	}
	var entries []byte
	aborted := p.producers.AbortedIn(s.Base, s.Next())
	for _, last := range slices.Sorted(maps.Keys(aborted)) {
		entries = aborted[last].Append(entries)
	}
	if s != p.active() {
		return p.Dir.UseReserve(func() error { return s.ReplaceTxnIndex(entries) })
	}
	if err := s.ReplaceTxnIndex(entries); !IsFull(err) {
		return err
	}
	return nil // a roll or a clean shutdown writes them
}

// ExpireIdleProducers forgets the producers that have written nothing since a time in milliseconds since 1970. It keeps those
// that have written since the last call, whatever timestamps their records have.
func (p *Log) ExpireIdleProducers(since int64) {
	if p.CheckUsable() != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.producers.ExpireBelow(since, p.expiredAt)
	p.expiredAt = p.end.Load()
}

// LastRecords returns the last record of each active producer
// (UnifiedLog.lastRecordsOfActiveProducers).
func (p *Log) LastRecords() map[int64]txn.LastRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.producers.LastRecords()
}
