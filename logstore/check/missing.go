package check

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// checkMissing reports files that a broker would have. Most of them are no damage, because older
// brokers and copies lack them for good reasons.
func (l *logCheck) checkMissing(files []disk.Info) {
	epochs, metadata := hasFile(files, layout.EpochFile), hasFile(files, layout.PartitionMetadataFile)
	if epochs && !metadata {
		l.report(layout.PartitionMetadataFile, "the file is missing: brokers before Kafka 2.8 did not write it", "it is created", false)
	}
	if metadata && !epochs && l.EndOffset() > l.LogStartOffset() {
		l.report(layout.EpochFile, "the file is missing", recoverFromLog, false)
	}
	if l.Env.TopicPartition.Topic == layout.MetadataTopic && !hasFile(files, layout.QuorumStateFile) {
		l.report(layout.QuorumStateFile, "the file is missing", "the broker gets the state from the other controllers", false)
	}
	segs := l.Segments()
	if len(segs) == 0 {
		return
	}
	l.checkFirstSegment(segs[0])
	// A broker takes a snapshot whenever it creates a segment.
	newest := layout.SegmentFile(segs[len(segs)-1].Base, layout.SuffixProducers)
	if _, err := l.Env.Disk.Stat(l.Path(newest)); errors.Is(err, fs.ErrNotExist) && len(segs) > 1 && !l.dir.own {
		l.report(newest, "the file is missing", recoverProducers, false)
	}
}

// checkFirstSegment reports that the log once began earlier. There are two harmless causes: a crash
// before retention has stored the new log start offset, and remote storage. After a clean stop the
// first is impossible. With remote storage, the checkpoint has a log start offset. Otherwise it is
// damage.
func (l *logCheck) checkFirstSegment(first *segment.Segment) {
	start, ok := l.dir.Checkpoints().LogStarts[l.Env.TopicPartition]
	damage := !ok && l.dir.Clean.Load()
	if ok && start < first.Base && l.hasExactStart() {
		damage = true
	}
	source := "log start"
	if epochs, err := l.ReadEpochs(); err == nil && len(epochs) > 0 && (!ok || epochs[0].StartOffset < start) {
		start, ok, source = epochs[0].StartOffset, true, "leader epochs"
	}
	if ok && start < first.Base {
		l.report("", fmt.Sprintf("its first segment begins at offset %d, its %s at %d: the records between were deleted, are in remote storage or are missing",
			first.Base, source, start), recoverFirstSegment, damage)
	}
}

// partitionsFound returns the partitions that have a directory in any of the log directories.
func (p *pass) partitionsFound() map[naming.TopicPartition]bool {
	found := map[naming.TopicPartition]bool{}
	for _, l := range p.logs {
		found[l.Env.TopicPartition] = true
	}
	return found
}

// checkRecoveryPoints reports partitions that have a recovery point but no directory. After a topic was
// deleted, its partitions may look like this.
func (p *pass) checkRecoveryPoints(d *directory, exists map[naming.TopicPartition]bool) {
	points := d.Checkpoints().RecoveryPoints
	for _, tp := range slices.SortedFunc(maps.Keys(points), func(a, b naming.TopicPartition) int { return strings.Compare(a.String(), b.String()) }) {
		name, offset := tp.String(), points[tp]
		if offset == 0 || exists[tp] || d.mustHave(tp) || slices.ContainsFunc(d.files, func(i disk.Info) bool {
			// While a partition is moved to another log directory, its name has a suffix.
			return i.Name == name && i.Kind == disk.KindDir || strings.HasPrefix(i.Name, name+".")
		}) {
			continue
		}
		f := Finding{
			LogDir: d.Path, TopicPartition: name, File: layout.RecoveryPointFile, Segment: -1, Position: -1,
			Problem:  fmt.Sprintf("it has offset %d, but the partition has no directory: it was deleted or is missing", offset),
			Recovery: recoverIgnore,
		}
		// mustHave doesn't know what belongs in a directory that has lost its ID.
		if topic := d.topics[tp.Topic]; d.ID == "" && tp.Partition < topic.Partitions && !topic.IsDeleting(tp.Partition) {
			f.Problem = fmt.Sprintf("it has offset %d, but the partition's directory is missing", offset)
			f.Recovery, f.Damage = recoverEmptyLog, true
		}
		p.found <- f
	}
}

// mustHave reports whether the store created the partition in this directory and hasn't deleted it.
func (d *directory) mustHave(tp naming.TopicPartition) bool {
	topic, i := d.topics[tp.Topic], int(tp.Partition)
	dirs := d.dirsOf(topic)
	return i < len(dirs) && dirs[i] == d.ID && !topic.IsDeleting(tp.Partition)
}

// dirsOf returns the ID of the log directory of each partition of a topic. A mirror has all of them itself, also if it has
// lost its ID or was set aside.
func (d *directory) dirsOf(topic layout.Topic) []string {
	if !d.mirror {
		return topic.Dirs
	}
	return slices.Repeat([]string{d.ID}, max(len(topic.Dirs), int(topic.Partitions)))
}

// missingPartition returns the finding for a partition that the directory must have.
func (d *directory) missingPartition(tp naming.TopicPartition) Finding {
	problem := "the partition's directory is missing, or the topic was created or deleted while the store was copied"
	if point := d.Checkpoints().RecoveryPoints[tp]; point > 0 {
		problem = fmt.Sprintf("the partition's directory is missing, its recovery point is %d", point)
	}
	return Finding{LogDir: d.Path, TopicPartition: tp.String(), Segment: -1, Position: -1, Problem: problem, Recovery: recoverEmptyLog, Damage: true}
}

// checkTopics reports partitions of the store that have no directory. If they are in a log directory that
// isn't checked, it reports only one of them.
func (p *pass) checkTopics(exists map[naming.TopicPartition]bool) {
	known := map[string]bool{}
	for _, d := range p.dirs {
		known[d.ID] = true
	}
	for _, d := range p.dirs {
		for _, name := range slices.Sorted(maps.Keys(d.topics)) {
			topic := d.topics[name]
			for i, id := range d.dirsOf(topic) {
				tp := naming.TopicPartition{Topic: name, Partition: int32(i)}
				switch {
				case exists[tp], topic.IsDeleting(tp.Partition):
				case id == d.ID:
					p.found <- d.missingPartition(tp)
				case !known[id]:
					known[id] = true
					p.found <- Finding{
						LogDir: d.Path, File: layout.MarkerFile, Segment: -1, Position: -1,
						Problem:  fmt.Sprintf("%s is in another log directory of the store, which is not checked (directory.id %s)", tp, id),
						Recovery: recoverNoDir,
					}
				}
			}
		}
	}
}
