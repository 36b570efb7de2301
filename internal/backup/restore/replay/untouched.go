package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// checkUntouched refuses the topics of earlier rounds if anybody else has written to them, or if they have lost their ends. Markers
// take offsets, too, so a log is untouched if it has as many new offsets as records were sent.
func (r *replay) checkUntouched(ctx context.Context, m cluster.Metadata) error {
	var mu sync.Mutex
	written := map[string]bool{}
	err := r.onLeaders(ctx, r.earlierParts(m), func(*partition) bool { return true }, func(s share) {
		touched := r.findTouched(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		for _, p := range touched {
			written[p.String()] = true
		}
	})
	if err != nil || len(written) == 0 {
		return err
	}
	refusal := r.refuseWritten(slices.Collect(maps.Keys(written)))
	if r.DryRun || !r.journal.HasBegun() {
		return refusal
	}
	return errors.Join(refusal, r.releaseEarlier(ctx))
}

// PassOver lets a topic with one partition go on at the offset to, if its verified records end at from or later. The cluster's
// records between these offsets must mean nothing.
func (j *Journal) PassOver(topic string, from, to int64) {
	t := j.Topics[topic]
	if t == nil || !t.Again || !t.is(verified) {
		return
	}
	if p := t.Partitions[0]; from <= p.Mark.Offset && p.Mark.Offset < to {
		p.Start += to - p.Mark.Offset
		p.Mark.Offset = to
	}
}

// checkStillUntouched is checkUntouched after the records were sent.
func (r *replay) checkStillUntouched(ctx context.Context) error {
	if r.journal.Round == 0 {
		return nil
	}
	r.leaders.Forget() // it may lack the new partitions
	var m cluster.Metadata
	err := r.withMetadata(ctx, func(current cluster.Metadata, _ cluster.Broker) error {
		m = current
		return nil
	})
	if err != nil {
		return err
	}
	return r.checkUntouched(ctx, m)
}

// earlierParts returns the partitions that the cluster has of the topics of earlier rounds, also those that the backup lacks.
func (r *replay) earlierParts(m cluster.Metadata) (parts []*partition) {
	for _, t := range filter(r.topics, func(t *topic) bool { return t.Again }) {
		for number := range int32(len(m.Topics[t.Name].Leaders)) {
			if int(number) < len(t.parts) {
				parts = append(parts, t.parts[number])
				continue
			}
			end := t.Others[number]
			parts = append(parts, &partition{
				partitionState: &partitionState{Start: end, Mark: mark{Offset: end}},
				TopicPartition: naming.TopicPartition{Topic: t.Name, Partition: number}, topic: t,
			})
		}
	}
	return parts
}

// findTouched returns the partitions to which somebody else has written, and sets logStart.
func (r *replay) findTouched(ctx context.Context, s share) (touched []*partition) {
	starts, ends := r.bounds(ctx, s)
	for p, start := range starts {
		p.logStart = start
	}
	var shorter []*partition
	cursors := map[*partition]*cursor{}
	for p, end := range ends {
		switch {
		case p.Mark.Offset != p.Start+p.Mark.Records, end > p.Mark.Offset && !p.inDoubt:
			touched = append(touched, p)
		case end > p.Mark.Offset:
			cursors[p] = &cursor{at: p.Mark.Offset, end: end}
		case end < p.Mark.Offset:
			shorter = append(shorter, p)
		}
	}
	r.failShorter(ctx, share{s.pass, s.broker, shorter})
	if len(cursors) == 0 {
		return touched
	}
	doubtful := share{s.pass, s.broker, slices.Collect(maps.Keys(cursors))}
	r.read(ctx, doubtful, func(p *partition) *cursor { return cursors[p] }, func(*partition, *batch.Header, []byte) error { return nil })
	for p, c := range cursors {
		if c.foreign {
			touched = append(touched, p)
		}
	}
	return touched
}

// failShorter fails the partitions whose high watermarks are before their marks. That of a new leader may only be behind.
func (r *replay) failShorter(ctx context.Context, s share) {
	if len(s.parts) == 0 {
		return
	}
	epochs := map[naming.TopicPartition]int32{}
	for _, p := range s.parts {
		epochs[p.TopicPartition] = p.leader.LeaderEpoch
	}
	ends := r.Cluster.LogEnds(ctx, s.broker, epochs)
	for _, p := range s.parts {
		lost := fmt.Errorf("the target has lost restored records before offset %d: %s", p.Mark.Offset, r.journal.StartOver())
		if end := ends[p.TopicPartition]; end.Err == nil && end.Offset >= 0 && end.Offset < p.Mark.Offset {
			s.fail(p, &RefusalError{lost})
		} else {
			s.fail(p, cluster.Again(lost))
		}
	}
}

// checkLogStarts refuses topics from which somebody has deleted restored records. Retention may do that once it is on, and
// anybody may delete what the old cluster has deleted.
func (r *replay) checkLogStarts(topics []*topic, current map[string]cluster.TopicConfig) error {
	var risen []*partition
	for _, t := range topics {
		c := effectiveConfig(current[t.Name])
		keepsAll := c.deletes() && c.number(retentionTimeKey, 0) < 0 && c.number(retentionSizeKey, 0) < 0
		for _, p := range t.parts {
			if keepsAll && p.logStart > p.LogStart {
				risen = append(risen, p)
			}
			p.LogStart = max(p.LogStart, p.logStart)
		}
	}
	deleted, err := r.findDeleted(risen)
	if err != nil {
		return err
	}
	var purged, names []string
	for p, d := range deleted {
		if p.logStart > max(d.cut, p.Deletions.Early) {
			purged = append(purged, p.String())
			names = append(names, p.Topic)
		}
	}
	if len(purged) == 0 {
		return nil
	}
	return r.loseRecords(names, "somebody has deleted restored records of "+usertext.Summary(purged)+" in the target", r.journal.StartOver())
}
