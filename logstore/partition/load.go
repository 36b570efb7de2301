package partition

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/manifest"
	"klogfs/logstore/segment"
	"klogfs/logstore/shifts"
)

// load opens the files of a partition. In our own log, it cuts off what a crash has left after the
// last complete batch.
func (p *Log) load() error {
	files, infos, err := p.listAll()
	if err == nil && p.Env.Own {
		err = p.retireManifests(files)
	}
	if err == nil && p.Env.Own && hasSwaps(infos) {
		if err = p.completeSwaps(files, infos); err == nil {
			files, infos, err = p.listAll()
		}
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(files, isTxnIndex) {
		p.Txns.NoteIndex()
	}
	var epochErr error
	if p.Env.Own {
		p.epochs, epochErr = p.ReadEpochs()
	}
	if inbucket.Failed(epochErr) {
		return epochErr
	}
	if len(infos) == 0 && p.Env.Own {
		if err := p.create(p.recordedID()); err != nil {
			return err
		}
		p.RecordLoss()
		p.correctCleaned()
		return p.startEpoch(epochErr)
	}
	segs := p.openSegments(infos)
	p.segs.Store(&segs)
	unverified, resumed := int64(math.MaxInt64), false
	if p.Env.Own {
		err = p.removeLeftovers(files, infos)
		if err == nil {
			resumed, err = p.resume(files)
		}
		if err == nil && !resumed {
			unverified, err = p.recover()
		}
	} else if n := len(segs); n > 0 {
		p.bytesToRead.Add(infos[n-1].Info.Size)
		_, err = p.openTail(segs[len(segs)-1], true, p.Durable())
		if segs[n-1].LastHeader().Attributes.Transactional() {
			p.Txns.NoteBatch()
		}
	}
	if err != nil {
		return err
	}
	p.updateOffsets(p.Dir.Checkpoints().LogStarts[p.Env.TopicPartition])
	if t := p.tornTail(); t != nil {
		p.Env.Log.Warn("log ends with an incomplete batch", slog.Int64("segment", t.Segment), slog.Int64("position", t.Position), slog.Int64("bytes", t.Bytes))
	}
	p.RecordLoss()
	if p.Env.Own && p.offlineCause.Load() == nil {
		if err := p.restoreState(files, unverified, resumed); err != nil {
			return err
		}
	}
	if !p.Env.Own {
		return nil
	}
	p.restoreMetadata()
	return p.startEpoch(epochErr)
}

func isTxnIndex(file disk.Info) bool {
	return file.Size > 0 && strings.HasSuffix(file.Name, layout.SuffixTxn)
}

// retireManifests must be called before a copy of raw/ changes. An incomplete copy opens, too, because it may be the only one.
func (p *Log) retireManifests(files []disk.Info) error {
	// The checkpoints may have been copied before a pass of the cleaner and the segments after it, or the reverse. Recovery would
	// then cut the log at its first new gap, or the cleaner would skip dirty segments.
	if manifest.MayBeCleaned(files, p.Config().Compact) {
		p.RecordCleaned(gapsAnywhere)
		if err := p.Dir.WriteCleaned(); err != nil {
			p.Env.Log.Warn("can't correct the cleaner's checkpoint of a copy, will retry at the next start", slog.Any("cause", err))
			return nil
		}
	}
	err := manifest.Retire(p.Env.Disk, p.Env.Dir, files)
	if errors.Is(err, manifest.ErrIncomplete) {
		p.Env.Log.Error("log is from an incomplete copy", slog.Any("cause", err))
		return nil
	}
	return err
}

// restoreState repairs what belongs to our own log once its end is known. unverified is the result of recover, unless
// the log was resumed.
func (p *Log) restoreState(files []disk.Info, unverified int64, resumed bool) error {
	p.correctCleaned()
	if resumed {
		p.verifyTimeIndexes()
		return p.resumeSnapshots(files)
	}
	p.restoreIndexes(files)
	if err := p.loadProducers(files, unverified); err != nil {
		return fmt.Errorf("restore the producer state: %w", err)
	}
	p.verifyTimeIndexes()
	return p.findLastBatch()
}

// RecordLoss remembers and logs which offsets are missing at the end of the log when it is opened.
func (p *Log) RecordLoss() {
	lost := p.missingBelow(p.Durable())
	if lost == nil {
		return
	}
	p.lost.Store(lost)
	p.Env.Log.Error("log ends below its recovery point, records are lost",
		slog.Int64("log-end-offset", lost.From), slog.Int64("recovery-point", lost.To))
	if p.Env.Own && !p.Env.Mirror { // a mirror fetches the same records again
		id := cmp.Or(p.TopicID(), p.recordedID())
		history := shifts.Open(shifts.Options{Disk: p.Env.Disk, Path: p.Path(shifts.FileName), Topic: id, Gone: p.Deleted, Log: p.Env.Log})
		history.LoseUnmarked(lost.From)
	}
}

// missingBelow returns the offsets that are missing at the end of a log that was durable up to an
// offset, or nil.
func (p *Log) missingBelow(durable int64) *layout.OffsetRange {
	if end := p.EndOffset(); end < durable {
		return &layout.OffsetRange{From: end, To: durable}
	}
	return nil
}

// LostAt returns an error if an offset was durable in a broker's log, but is now missing at its
// end. It reads the recovery point again, because the broker may have truncated or replaced the log.
// Then it lists the segments, because the recovery point may be in one that the directory's time doesn't show yet.
func (p *Log) LostAt(offset int64) error {
	if p.Env.Own || offset < p.EndOffset() || offset >= p.Durable() {
		return nil
	}
	durable, err := p.Dir.ReadRecoveryPoint(p.Env.TopicPartition)
	if err != nil || offset >= durable {
		return err
	}
	if err := p.relist(); err != nil || offset < p.EndOffset() || p.deleted.Load() {
		return layout.IgnoreMissing(err) // a deleted partition has lost nothing
	}
	segs := p.Segments()
	if len(segs) == 0 {
		return fmt.Errorf("%s has no segments, but its recovery point is %d: %w", p.Name(), durable, ErrLost)
	}
	s := segs[len(segs)-1]
	return fmt.Errorf("the recovery point is %d: %w: %w", durable, ErrLost, s.Corruption(s.Size(), batch.ErrTruncated))
}

// Durable returns the recovery point in the checkpoint.
func (p *Log) Durable() int64 {
	return p.Dir.Checkpoints().RecoveryPoints[p.Env.TopicPartition]
}

// openSegments returns the segments of files. All but the last are sealed and not read.
func (p *Log) openSegments(infos []segment.File) []*segment.Segment {
	segs := make([]*segment.Segment, len(infos))
	for i, info := range infos {
		segs[i] = segment.New(p.Env, info)
		if i+1 < len(infos) {
			segs[i].SealAt(info.Info.Size, infos[i+1].Base) // recovery may find another end
		}
	}
	return segs
}

// updateOffsets sets the log start offset and the end offset from the segments. start is the log
// start offset in the checkpoint.
func (p *Log) updateOffsets(start int64) {
	segs := *p.segs.Load()
	if len(segs) == 0 {
		return
	}
	end := segs[len(segs)-1].Next()
	p.end.Store(end)
	p.logStart.Store(min(max(start, segs[0].Base), end))
}
