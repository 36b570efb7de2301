package check

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/manifest"
	"klogfs/logstore/partition"
	"klogfs/logstore/shifts"
)

// logCheck checks the files of one partition.
type logCheck struct {
	*partition.Log
	pass *pass
	dir  *directory
	// found has the findings of a task. Each task has its own copy of the logCheck.
	found []Finding
}

// report reports a problem with a file that belongs to no segment.
func (l *logCheck) report(file, problem, recovery string, damage bool) {
	if l.dir.isUsual(recovery) {
		return
	}
	l.found = append(l.found, Finding{
		LogDir: l.dir.Path, TopicPartition: l.Name(), File: file, Segment: -1, Position: -1,
		Problem: problem, Recovery: recovery, Damage: damage,
	})
}

// run checks everything except the segments and their offset and time indexes.
func (l *logCheck) run(ctx context.Context) error {
	if cause := l.Offline(); cause != nil {
		l.report("", cause.Error(), "the partition is offline", true)
		return nil
	}
	files, err := l.Env.Disk.List(l.Env.Dir)
	if err != nil {
		return err
	}
	for _, info := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := ignoreGone(l.checkFile(info)); err != nil {
			return err
		}
	}
	l.checkDeleted(files)
	l.checkCopy(files)
	if len(l.Segments()) == 0 {
		l.report("", "it has no segment", recoverEmptyLog, false)
	}
	l.checkMissing(files)
	return errors.Join(ignoreGone(l.checkTxnIndexes()), l.checkOffsets())
}

// checkFile checks a file by its name.
func (l *logCheck) checkFile(info disk.Info) error {
	base, suffix, ok := layout.ParseSegmentFile(info.Name)
	switch {
	case info.Kind != disk.KindFile:
		l.checkIrregular(info.Name, suffix)
	case info.Name == layout.PartitionMetadataFile:
		if l.TopicID() == "" {
			recovery := recoverFile
			if !l.dir.own {
				recovery = "the broker takes the log directory offline"
			}
			l.report(info.Name, "it has no topic_id", recovery, !l.dir.own)
		}
	case info.Name == layout.EpochFile:
		return l.checkEpochs()
	case info.Name == layout.QuorumStateFile:
		l.checkQuorumState()
	case layout.IsQuorumSnapshot(info.Name):
		return l.checkQuorumSnapshot(info.Name)
	case info.Name == layout.BookmarkFile && l.pass.inBucket() && !l.pass.quick:
		_, _ = layout.ReadFile(l.Env.Disk, l.Path(info.Name)) // the disk remembers a damaged object, which would stop a restore
	case info.Name == layout.BookmarkFile, info.Name == shifts.FileName, info.Name == inbucket.SummaryFile: // readers validate them
	case manifest.Is(info.Name), info.Name == manifest.IncompleteFile: // checkCopy reads them
	case info.Name == partition.DoubtFile:
		if partition.InDoubt(l.Log) {
			l.report(info.Name, "the archive fell behind, and may have missed tombstones or transaction markers", "no repair", false)
		}
	case !ok:
		l.report(info.Name, "unknown file", recoverIgnore, false)
	case slices.Contains(layout.KafkaIndexes, suffix):
		l.checkOrphan(base, info.Name)
	case suffix == layout.SuffixProducers:
		l.checkProducers(info.Name)
	case strings.HasSuffix(suffix, layout.SuffixCleaned):
		l.report(info.Name, "left by an interrupted cleaning", recoverRemove, false)
	case strings.HasSuffix(suffix, layout.SuffixSwap):
		l.report(info.Name, "left by an interrupted cleaning", "if it is complete, it replaces the old segments", false)
	case strings.HasSuffix(suffix, layout.SuffixDeleted): // checkDeleted reports them
	case strings.Contains(suffix, ".cut-"), strings.Contains(suffix, ".unreachable"):
		l.report(info.Name, "saved by a recovery that cut off the log", recoverIgnore, false)
	}
	return nil
}

// checkCopy reports an incomplete copy of raw/. In a broker's directory, a manifest may be outdated.
func (l *logCheck) checkCopy(files []disk.Info) {
	if !l.dir.own {
		return
	}
	if err := ignoreGone(manifest.Verify(l.Env.Disk, l.Env.Dir, files)); err != nil {
		l.report("", err.Error(), "no repair: the log opens with a warning", true)
	}
}

// checkDeleted reports the files of deleted segments. Retention can leave hundreds of them.
func (l *logCheck) checkDeleted(files []disk.Info) {
	count, size := 0, int64(0)
	for _, info := range files {
		if _, suffix, ok := layout.ParseSegmentFile(info.Name); ok && info.Kind == disk.KindFile && strings.HasSuffix(suffix, layout.SuffixDeleted) {
			count++
			size += info.Size
		}
	}
	if count > 0 {
		l.report("", fmt.Sprintf("files of deleted segments: %d, with %d bytes in total", count, size), "they are removed", false)
	}
}

// checkIrregular reports something other than a regular file. segmentCheck reports indexes.
func (l *logCheck) checkIrregular(name, suffix string) {
	problem := layout.ErrNotRegular.Error()
	switch {
	case slices.Contains(layout.KafkaIndexes, suffix):
	case name == layout.EpochFile, name == layout.PartitionMetadataFile, name == layout.QuorumStateFile, layout.IsQuorumSnapshot(name):
		l.report(name, problem, recoverNoStart, true)
	default:
		l.report(name, problem, recoverIgnore, suffix == layout.SuffixLog || suffix == layout.SuffixProducers)
	}
}

// checkOrphan reports an index without its segment. An index without entries at the end of the log
// may belong to a segment that is being created.
func (l *logCheck) checkOrphan(base int64, name string) {
	log := layout.SegmentFile(base, layout.SuffixLog)
	for _, name := range []string{log + layout.SuffixSwap, log} { // the cleaner renames the indexes first
		if _, err := l.Env.Disk.Stat(l.Path(name)); !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
	file, err := layout.ReadFile(l.Env.Disk, l.Path(name))
	switch {
	case errors.Is(err, fs.ErrNotExist): // a broker has just deleted both
	case base >= l.EndOffset() && err == nil && batch.AllZeros(file):
	case base < l.LogStartOffset():
		l.report(name, "its segment was deleted", recoverRemove, false)
	default:
		l.report(name, fmt.Sprintf("its segment %s is missing", log), recoverRemove, true)
	}
}

// checkProducers checks a snapshot of the state of the producers. A start removes a damaged one and
// reads the log instead (ProducerStateManager.loadFromSnapshot).
func (l *logCheck) checkProducers(name string) {
	file, err := layout.ReadRegular(l.Env.Disk, l.Path(name))
	if err == nil {
		_, err = index.ParseProducers(file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.report(name, err.Error(), recoverProducers, errors.Is(err, layout.ErrNotRegular))
	}
}

// checkOffsets compares the partition's offsets in the checkpoints of the log directory with its log.
func (l *logCheck) checkOffsets() error {
	checkpoints := l.dir.Checkpoints()
	if err := l.Refresh(); err != nil { // the checkpoints may be newer than what was read of the log
		return err
	}
	for _, c := range []struct {
		file    string
		offsets map[naming.TopicPartition]int64
	}{{layout.RecoveryPointFile, checkpoints.RecoveryPoints}, {layout.LogStartFile, checkpoints.LogStarts}} {
		if at, end := c.offsets[l.Env.TopicPartition], l.EndOffset(); at > end {
			l.report(c.file, fmt.Sprintf("it has offset %d, but the log ends at %d: the records between are lost", at, end),
				fmt.Sprintf("new records begin at offset %d", end), true)
		}
	}
	return nil
}

// cleanedTo returns the offset below which the log was compacted, and whether it ever was. It reads the checkpoint again,
// because a cleaner may have started during the check.
func (l *logCheck) cleanedTo() (offset int64, ever bool) {
	file, _ := layout.ReadRegular(l.Env.Disk, filepath.Join(l.dir.Path, layout.CleanerFile)) // fileProblem returns the error
	cleaned, _ := layout.ParseOffsets(file)
	offset, ever = cleaned[l.Env.TopicPartition]
	topic := l.dir.topics[l.Env.TopicPartition.Topic] // a store doesn't need the checkpoint
	return offset, ever || l.dir.isBareCopy() || topic.WasCleaned(l.Env.TopicPartition.Partition)
}
