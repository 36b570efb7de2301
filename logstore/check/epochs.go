package check

import (
	"errors"
	"fmt"
	"io/fs"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// checkEpochs checks the leader epoch checkpoint.
func (l *logCheck) checkEpochs() error {
	file, err := layout.ReadRegular(l.Env.Disk, l.Path(layout.EpochFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var epochs []layout.Epoch
	if err == nil {
		epochs, err = layout.ParseEpochs(file)
	}
	if err != nil {
		// klogfs rebuilds a malformed file, but a broker takes the log directory offline.
		l.report(layout.EpochFile, err.Error(), recoverFile, !l.dir.own || errors.Is(err, layout.ErrNotRegular))
		return nil
	}
	if len(epochs) == 0 {
		if l.EndOffset() > l.LogStartOffset() {
			l.report(layout.EpochFile, "it has no entries", recoverFromLog, false)
		}
		return nil
	}
	if err := l.Refresh(); err != nil { // the file may be newer than what was read of the log
		return err
	}
	if last := epochs[len(epochs)-1]; last.StartOffset > l.EndOffset() {
		// A crash can come after the epoch was written and before its first record.
		l.report(layout.EpochFile, fmt.Sprintf("epoch %d begins at offset %d, but the log ends at %d", last.Epoch, last.StartOffset, l.EndOffset()), recoverFile, !l.dir.crashed())
	}
	if l.pass.quick {
		return nil
	}
	return l.compareEpochs(epochs)
}

// compareEpochs compares the checkpoint with the epochs of the batches, and reports the first
// difference.
func (l *logCheck) compareEpochs(epochs []layout.Epoch) error {
	start, first := l.LogStartOffset(), true
	return l.eachBatch(func(h *batch.Header) bool {
		if h.LastOffset() < start || h.PartitionLeaderEpoch < 0 { // the old message formats have no epochs
			return true
		}
		if first && h.LastOffset() < epochs[0].StartOffset && l.dir.Checkpoints().LogStarts[l.Env.TopicPartition] == 0 {
			l.report(layout.LogStartFile, fmt.Sprintf("it has no offset for the partition, although the leader epochs begin at %d: deleted records reappear", epochs[0].StartOffset),
				recoverFirstSegment, !l.dir.own && l.dir.Clean.Load()) // a broker that runs saves it once a minute
			return false
		}
		first = false
		// In a copy that was made while old records were deleted, the first epoch may begin after
		// the log start offset.
		offset := max(h.BaseOffset, start)
		epoch := partition.EpochAt(epochs, offset)
		if epoch < 0 || epoch == h.PartitionLeaderEpoch {
			return true
		}
		l.report(layout.EpochFile, fmt.Sprintf("offset %d has epoch %d, but its record batch has epoch %d", offset, epoch, h.PartitionLeaderEpoch), recoverFile, true)
		return false
	})
}

// eachBatch calls f with the header of each intact batch until f returns false.
func (l *logCheck) eachBatch(f func(*batch.Header) bool) error {
	for _, s := range l.Segments() {
		w := s.Walk(0)
		more := true
		for more && w.Next() {
			more = w.Err != nil || f(&w.Header)
		}
		err := ignoreGone(w.IOErr)
		w.Close()
		if err != nil || !more {
			return err
		}
	}
	return nil
}
