package verdict

import (
	"fmt"
	"time"

	"klogfs/internal/mirror"
	"klogfs/logstore/layout"
)

// missTimes is the part of layout.MirrorFile that layout.Mirror lacks.
type missTimes struct {
	// LastMissed has when the mirror last found that it had missed offsets, by topic ID.
	LastMissed map[string]time.Time `json:"lastMissed"`
}

func (b *backup) findMissed(v *Verdict) {
	var partitions []string
	for name, t := range b.topics {
		for number, ranges := range b.mirror.Missed[t.ID] {
			for _, r := range ranges {
				v.MissedOffsets += r.To - r.From
			}
			partitions = append(partitions, layout.TopicPartition{Topic: name, Partition: number}.String())
		}
	}
	v.noteNames("the cluster has deleted records of %s before they were copied: "+layout.MirrorStatusFile+" lists them as missed", partitions)
}

// judgeMissed adds a problem for each topic of which offsets were missed lately. Nothing brings them back, so an older
// miss doesn't count: the backup would fail for ever.
func (b *backup) judgeMissed(v *Verdict, maxAge time.Duration) {
	if b.kind != Mirror || maxAge == 0 {
		return
	}
	for _, name := range b.topicNames() {
		at, ok := b.mirror.LastMissed[b.topics[name].ID]
		if !ok || time.Since(at) > maxAge || !b.follows(name) || mirror.MayMiss(name) {
			continue
		}
		text := fmt.Sprintf("the cluster has deleted records before they were copied, as the mirror found at %s: "+
			"mirror more often, raise the retention, or exclude the topic; this fails until it is older than --max-age", dateText(at))
		v.add(Problem{Kind: Incomplete, Subject: "topic " + name, Text: text, key: "missed"})
	}
}
