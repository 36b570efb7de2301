// Package logcopy copies the log of a partition to directories on which a broker starts without recovery.
//
// Freeze takes a log as it is at that moment, Cut may end it earlier, and Copy writes it. A copy has complete indexes,
// leader epochs and a producer snapshot, and no open transaction. Unless batches must change, Copy reads only the
// headers of those after the newest producer snapshot, and lets the file system share the bytes if it can.
//
// Select is for a running cluster, which takes only records: it finds the committed ones. With a Sequel, it goes on where an
// earlier selection has ended.
package logcopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// Log is a log as it was at one moment. It is not safe for concurrent use, and nobody may refresh its source.
type Log struct {
	// Unmarked has the outcomes of transactions whose coordinator has ended before it wrote their markers, by producer.
	Unmarked map[int64]Outcome
	source   *partition.Log
	segs     []frozenSegment
	held     bool // whether the files of segs are kept open
	// Start is the log start offset. End is the offset after the last batch to copy.
	Start, End int64
	// durable is the recovery point of the source.
	durable int64
	// cut is where the copy ends, or nil if it has everything.
	cut *place
	// firstLate is the batch that has caused the cut, because its timestamp is after until.
	firstLate place
	until     int64
	// tornAt is the timestamp of the first commit marker that outcomes has found for a transaction wholly after the cut, or nil.
	tornAt *int64
	// firstAtUntil is an offset within or before the first batch whose largest timestamp is until, or nil without such a batch.
	firstAtUntil *int64
	// epochs is the content of the checkpoint, and snapshots has the offsets of the producer snapshots in order.
	epochs    []layout.Epoch
	snapshots []int64
	// bookmark is the state of the producers at the offset bookmarked, which is 0 if there is none.
	bookmark   []index.ProducerEntry
	bookmarked int64
	// trusted is the offset up to which indexes, epochs and snapshots can be used without reading the batches.
	trusted int64
	rewrite bool
}

type frozenSegment struct {
	*segment.Segment
	aborted []index.AbortedTxn // the entries of its transaction index
	// lacksAborts is set if that index is damaged.
	lacksAborts bool
}

// stat describes the log file, even if it was deleted while it is held.
func (s frozenSegment) stat() (disk.Info, error) {
	f, err := s.File.Acquire()
	if err != nil {
		return disk.Info{}, err
	}
	defer s.File.Release()
	return f.Stat()
}

// WasCleaned reports whether a cleaner may have left gaps in a log. A store knows that even without the cleaner's checkpoint.
func WasCleaned(log *partition.Log) bool {
	tp := log.TopicPartition()
	topic, _ := log.Shared.Topic(tp.Topic)
	return log.EverCleaned() || topic.WasCleaned(tp.Partition)
}

// place is a position in one of Log.segs.
type place struct {
	segment int
	pos     int64
}

// Empty returns a log without records that ends at an offset.
func Empty(offset int64) *Log { return &Log{Start: offset, End: offset} }

// Freeze returns a log as it is now. If another process writes to it, set hold: then its files stay open until Close,
// so that they outlast retention and compaction.
func Freeze(p *partition.Log, hold bool) (*Log, error) {
	if err := p.Refresh(); err != nil {
		return nil, err
	}
	return partition.Retry(p, func() (*Log, error) {
		l := &Log{source: p, held: hold, Start: p.LogStartOffset(), End: p.EndOffset(), durable: p.Durable()}
		err := l.freeze()
		if err != nil {
			l.Close()
		}
		return l, err
	})
}

func (l *Log) freeze() error {
	p := l.source
	for _, s := range p.LiveSegments() {
		if l.held {
			if _, err := s.File.Acquire(); err != nil {
				return err
			}
		}
		l.segs = append(l.segs, frozenSegment{Segment: s})
	}
	if entries, offset, err := p.ReadBookmark(); err == nil { // without one, Copy reads more
		l.bookmark, l.bookmarked = entries, offset
	}
	l.trusted = max(l.durable, l.bookmarked)
	if l.epochs, _ = p.ReadEpochs(); len(l.epochs) == 0 { // the batches have them, too
		l.Distrust(0)
	}
	if err := l.readFiles(); err != nil || !l.held {
		return err
	}
	// The indexes belong to the open segments only if these are still in place.
	for _, s := range l.segs {
		info, err := p.Env.Disk.Stat(s.Path(layout.SuffixLog))
		if layout.IsGone(err) || err == nil && s.WasReplaced(info) {
			return fmt.Errorf("%s: %w", s.Path(layout.SuffixLog), layout.ErrDeleted)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// readFiles lists the producer snapshots, and reads the transaction indexes.
func (l *Log) readFiles() error {
	files, err := l.source.Env.Disk.List(l.source.Env.Dir)
	indexed := map[string]bool{}
	for _, f := range files {
		if base, suffix, _ := layout.ParseSegmentFile(f.Name); suffix == layout.SuffixProducers {
			l.snapshots = append(l.snapshots, base)
		}
		indexed[f.Name] = f.Size > 0
	}
	for i := range l.segs {
		s, whole := &l.segs[i], true
		if indexed[s.FileName(layout.SuffixTxn)] {
			s.aborted, whole = s.ReadAborted()
			s.lacksAborts = !whole
		}
		if !whole || s.HasSwapSuffix() { // the indexes of a cleaned segment are renamed before its log
			l.Distrust(s.Base)
		}
	}
	return err
}

// Close releases the files that Freeze has kept open.
func (l *Log) Close() {
	for _, s := range l.segs {
		if l.held {
			s.File.Release()
		}
	}
	l.segs = nil
}

// Distrust makes Copy rebuild the indexes and the state of the producers from an offset on.
func (l *Log) Distrust(offset int64) { l.trusted = min(l.trusted, offset) }

// findDeleted returns the offset at which the leader epochs begin if the log has earlier records, and otherwise 0. Then
// Copy rebuilds the epochs. A broker that deletes records shortens its epochs at once, but saves the log start offset
// only once a minute. The records stay, because a checkpoint that was lost and begun anew looks the same.
func (l *Log) findDeleted(ctx context.Context) (before int64, _ error) {
	if len(l.epochs) == 0 || l.epochs[0].StartOffset <= l.Start {
		return 0, nil
	}
	err := l.walk(ctx, place{}, len(l.kept()), func(_ place, w *segment.Walker) (bool, error) {
		h := &w.Header
		if !intact(w) || h.LastOffset() < l.Start || h.PartitionLeaderEpoch < 0 { // the old message formats have none
			return true, nil
		}
		if first := min(l.epochs[0].StartOffset, l.End); h.BaseOffset < first {
			before = first
			l.Distrust(0)
		}
		return false, nil
	})
	return before, err
}

// SkipDamage makes Copy decode every batch, and leave out the damaged ones. The offsets of lost records stay in use.
func (l *Log) SkipDamage() {
	l.rewrite = true
	if l.cut == nil && l.durable-l.End <= math.MaxInt32 { // otherwise the checkpoint is what is damaged
		l.End = max(l.End, l.durable)
	}
	if len(l.segs) == 0 {
		l.Start = l.End
	}
}

// Includes reports whether a position in the segment with a base offset is before the batch that has caused the cut.
func (l *Log) Includes(base, pos int64) bool {
	if l.cut == nil {
		return true
	}
	last := l.segs[l.firstLate.segment].Base
	return base < last || base == last && pos < l.firstLate.pos
}

// kept returns the segments to copy.
func (l *Log) kept() []frozenSegment {
	switch {
	case l.cut == nil:
		return l.segs
	case l.End == l.Start:
		return nil
	}
	return l.segs[:l.cut.segment+1]
}

// keptSize returns the number of bytes to copy of one of the kept segments.
func (l *Log) keptSize(i int) int64 {
	if l.cut != nil && l.cut.segment == i {
		return l.cut.pos
	}
	return l.segs[i].Size()
}

// Size returns the number of bytes and segments to copy.
func (l *Log) Size() (bytes int64, segments int) {
	for i := range l.kept() {
		bytes += l.keptSize(i)
	}
	return bytes, max(len(l.kept()), 1)
}

// SizeFrom estimates the number of bytes from an offset on.
func (l *Log) SizeFrom(offset int64) (bytes int64) {
	for i, s := range l.kept() {
		if s.Next() > offset {
			share := float64(s.Next()-max(offset, s.Base)) / float64(max(s.Next()-s.Base, 1))
			bytes += int64(share * float64(l.keptSize(i)))
		}
	}
	return bytes
}

// LastBase returns the base offset of the last segment to copy.
func (l *Log) LastBase() int64 {
	if kept := l.kept(); len(kept) > 0 {
		return kept[len(kept)-1].Base
	}
	return l.End
}

// LeaderEpoch returns the newest leader epoch in the checkpoint, even if that begins after the cut. Without one, it
// returns 0.
func (l *Log) LeaderEpoch() int32 {
	if len(l.epochs) == 0 {
		return 0
	}
	return l.epochs[len(l.epochs)-1].Epoch
}

// newestSnapshot returns the newest state of the producers that can be trusted, and its offset. The log must have
// segments.
func (l *Log) newestSnapshot(trusted int64) ([]index.ProducerEntry, int64) {
	entries, first := []index.ProducerEntry(nil), l.segs[0].Base
	if l.bookmarked > first && l.bookmarked <= trusted {
		entries, first = l.bookmark, l.bookmarked
	}
	for _, offset := range slices.Backward(l.snapshots) {
		if offset < first || offset > max(trusted, first) {
			continue
		}
		if entries, err := l.source.ReadSnapshot(offset); err == nil { // an older one only means more reading
			return entries, offset
		}
	}
	return entries, first
}

// ErrTruncated is returned if another process has removed batches at the end of a log while it was copied.
var ErrTruncated = errors.New("the log was truncated while it was copied")

// checkUnchanged returns ErrTruncated unless the open files still have the batches that were there at first.
func (l *Log) checkUnchanged() error {
	if !l.held {
		return nil
	}
	for _, s := range l.kept() {
		info, err := s.stat()
		if err != nil {
			return err
		}
		if s.WasTruncated(info) {
			return ErrTruncated
		}
	}
	return nil
}
