package restore

import (
	"context"
	"fmt"

	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// findDeletions sets deletions.
func (r *round) findDeletions(ctx context.Context) error {
	early := r.findEarlyOffsets()
	r.deletions = map[naming.TopicPartition]replay.Deletion{}
	for _, p := range r.parts {
		if isInternal(p.Topic) || p.source == nil || p.source.Offline() != nil {
			continue
		}
		d := r.deletionOf(p)
		if d.HasDefaults { // without the settings, a mirror sets all records aside
			d.Early = early[p.origin()]
		}
		if r.journal.Round > 0 && d.Start > 0 {
			bytes, err := p.log.BytesFrom(ctx, d.Start)
			if err != nil {
				return fmt.Errorf("%s: %w", p, err)
			}
			d.Bytes += bytes
		}
		r.deletions[p.TopicPartition] = d
	}
	return nil
}

// findEarlyOffsets returns the offsets that a mirror has set aside because they were deleted early.
func (r *round) findEarlyOffsets() map[naming.TopicPartition][]layout.OffsetRange {
	if r.journal.Round == 0 {
		return nil
	}
	early := map[naming.TopicPartition][]layout.OffsetRange{}
	entries, _ := aside.List(r.Medium.Disk(), r.Backup[0]) // without them, the age of the records decides
	for _, e := range entries {
		t := r.byOldName[e.Topic]
		if t == nil || t.id != e.TopicID || e.Reason != aside.DeletedEarly {
			continue
		}
		for number, spans := range e.Spans {
			tp := naming.TopicPartition{Topic: e.Topic, Partition: int32(number)}
			for _, s := range spans {
				early[tp] = append(early[tp], s.OffsetRange)
			}
		}
	}
	return early
}

// deletionOf describes a partition without reading its log. Bytes has only what the backup lacks.
func (r *round) deletionOf(p *part) replay.Deletion {
	d := replay.Deletion{Start: p.log.Start}
	found := r.contents.Topics[p.topic.oldName]
	d.HasDefaults = p.isMarked() && !r.contents.LacksSettings(found)
	if r.store.IsMirror() {
		r.addMirrorTo(&d, p)
		return d
	}
	if r.inUse && !p.isMarked() {
		d.Hidden = "a running broker saves its log start offsets only now and then"
	}
	if p.topic.tiered { // the disk may have only the end of the log
		d.Start = min(d.Start, p.remoteStart())
		d.MayBeLarger = true
		return d
	}
	// Retention deletes whole segments, but those of another replica begin elsewhere.
	d.ByRequest = (p.isMarked() || found.ReplicationFactor == 1) && p.log.StartsWithinSegment()
	return d
}

func (r *round) addMirrorTo(d *replay.Deletion, p *part) {
	record, _ := p.source.Shared.Topic(p.topic.oldName)
	d.Former = record.FormerRetention
	s := r.mirror
	if s == nil {
		return
	}
	const margin = 2 // the lag is an estimate
	name := p.origin().String()
	d.Start = max(d.Start, s.LogStarts[name])
	d.Bytes = margin * s.Partitions[name].Bytes
	d.HasDefaults = d.HasDefaults && s.UnsavedSettings[p.topic.oldName] == ""
	d.IsArchive = s.Keep != layout.KeepCluster
	if d.IsArchive && s.LogStarts == nil {
		d.Hidden = "the archive doesn't show that: run its mirror with this release of klogfs"
	}
}
