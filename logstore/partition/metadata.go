package partition

import (
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// restoreMetadata writes partition.metadata again if it is missing or damaged. With a damaged one,
// a broker takes the log directory offline.
func (p *Log) restoreMetadata() {
	id := p.recordedID()
	if id == "" || p.TopicID() != "" {
		return
	}
	if err := layout.WritePartitionMetadata(p.Env.Disk, p.Env.Dir, id); err != nil {
		p.Env.Log.Warn(layout.PartitionMetadataFile+" is missing or damaged, and can't be written", slog.Any("cause", err))
	}
}

// recordedID returns the topic ID that the store has recorded.
func (p *Log) recordedID() string {
	topic, _ := p.Shared.Topic(p.Env.TopicPartition.Topic)
	return topic.ID
}

// Empty reports whether a log that is not open yet has no batches. It may have preallocated zeros,
// which remain if a crash interrupts the creation of a topic.
func (p *Log) Empty() bool {
	infos, err := p.ListSegments()
	if err != nil {
		return false
	}
	for _, info := range infos {
		if info.Info.Size > 0 && !p.startsWithZeros(info) {
			return false
		}
	}
	return true
}

func (p *Log) startsWithZeros(info segment.File) bool {
	s := segment.New(p.Env, info)
	defer func() { _ = s.File.Retire(layout.ErrClosed) }() // it was only read
	b := make([]byte, min(batch.LeastSize, info.Info.Size))
	return s.ReadFull(b, 0) == nil && batch.AllZeros(b)
}

// gapless returns the offset from which on offsets can only be missing because records were lost.
// For our own logs that is 0, unless the cleaner has removed records. If it is unknown, because a
// broker created the log or a checkpoint was lost, gapless returns the largest offset.
func (p *Log) gapless() int64 {
	record, ok := p.Shared.Topic(p.Env.TopicPartition.Topic)
	if !p.Env.Own || !ok || record.Adopted {
		return math.MaxInt64
	}
	return p.gaplessWith(&record, p.Durable())
}

// gaplessWith is gapless for a log that a store has created, with the topic's record and the recovery point.
func (p *Log) gaplessWith(record *layout.Topic, durable int64) int64 {
	to, ok := p.Dir.Cleaned(p.Env.TopicPartition)
	cleaned := record.WasCleaned(p.Env.TopicPartition.Partition)
	switch {
	case !cleaned && to > p.LogStartOffset(): // a broker has cleaned it
	case !cleaned:
		return 0 // if there is a checkpoint, a crash stopped the first pass before it removed anything
	case ok && durable > 0:
		// An interrupted pass leaves gaps beyond its checkpoint, but not beyond the recovery point
		// (SyncUpTo).
		return max(to, durable)
	}
	return math.MaxInt64
}

// TopicID returns the topic ID in partition.metadata, or "" if there is none.
func (p *Log) TopicID() string {
	file, err := layout.ReadFile(p.Env.Disk, p.Path(layout.PartitionMetadataFile))
	if err != nil {
		return ""
	}
	return layout.Property(file, "topic_id: ")
}

// readFile reads a file in the partition's directory. In a bucket, inbucket.Failed tells whether an error may pass.
func (p *Log) readFile(name string) ([]byte, error) {
	if p.Env.Bucket != nil {
		return inbucket.ReadFile(p.Env.Disk, p.Path(name))
	}
	return layout.ReadFile(p.Env.Disk, p.Path(name))
}

// Path returns the path of a file in the partition's directory.
func (p *Log) Path(name string) string { return p.Env.Path(name) }
