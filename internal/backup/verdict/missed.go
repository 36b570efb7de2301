package verdict

import (
	"fmt"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const avoidMisses = "mirror more often, raise the retention, or exclude the topic"

func (b *examined) findMissed(v *Verdict) {
	var partitions []string
	for name, t := range b.topics {
		for number, ranges := range b.Mirror.File.Missed[t.ID] {
			for _, r := range ranges {
				v.MissedOffsets += r.To - r.From
			}
			partitions = append(partitions, naming.TopicPartition{Topic: name, Partition: number}.String())
		}
	}
	v.noteNames("the cluster has deleted records of %s before they were copied: "+layout.MirrorStatusFile+" lists them as missed", partitions)
}

// findTombstonesInDoubt adds a note, and no problem: nothing mends such an archive, so it would fail for ever.
func (b *examined) findTombstonesInDoubt(v *Verdict) {
	for _, log := range b.logs {
		if b.needs(log.TopicPartition().Topic) && partition.InDoubt(log) {
			v.TombstonesInDoubt = append(v.TombstonesInDoubt, log.Name())
		}
	}
	slices.Sort(v.TombstonesInDoubt)
	v.noteNames(partition.DoubtWarning, v.TombstonesInDoubt)
}

// judgeMissed adds a problem for each topic of which offsets were missed lately. Nothing brings them back, so an older
// miss doesn't count: the backup would fail for ever.
func (b *examined) judgeMissed(v *Verdict, maxAge time.Duration) {
	if b.Kind != backup.KindMirror || maxAge == 0 {
		return
	}
	for _, name := range b.topicNames() {
		at, ok := b.Mirror.File.LastMissed[b.topics[name].ID]
		if !ok || time.Since(at) > maxAge || !b.follows(name) || backup.IsPurgedRoutinely(name) {
			continue
		}
		text := fmt.Sprintf("the cluster has deleted records before they were copied, as the mirror found at %s: %s; "+
			"this fails until it is older than --max-age", dateText(at), avoidMisses)
		v.add(Problem{Kind: Incomplete, Subject: "topic " + name, Text: text, key: "missed"})
	}
}

// accountedFor returns the offset up to which the backup has the records of a partition, or lists them as missed.
func (b *examined) accountedFor(p *pair) int64 {
	end := p.backupEnd
	if b.Mirror != nil {
		for _, r := range b.Mirror.File.Missed[b.topics[p.Topic].ID][p.Partition] {
			end = max(end, r.To)
		}
	}
	return end
}

// judgeOvertaken is judgeMissed for offsets that the next run will miss. A mirror that runs may have copied them by now.
func (c *comparison) judgeOvertaken(p *pair, offsets int64) {
	if c.backup.Kind != backup.KindMirror || c.opts.MaxAge == 0 || backup.IsPurgedRoutinely(p.Topic) || c.mirrorRuns() {
		return
	}
	c.incomplete(p.String(), "missed", "the cluster has deleted %s that the backup lacks: %s",
		usertext.Count(offsets, "offset", "offsets"), avoidMisses)
}
