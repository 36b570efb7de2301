package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// checkAlter finds out before anything is changed whether the user can give some new topics their final settings.
// For a topic that exists, the validation of its first settings shows that.
func (r *replay) checkAlter(ctx context.Context, topics []*topic) error {
	return r.inChunks(ctx, topics, func(chunk []*topic, _ cluster.Metadata, b cluster.Broker) error {
		asked := map[string]changes{}
		for _, t := range chunk {
			asked[t.Name] = changes{timestampTypeKey: new("CreateTime")}
		}
		failed, err := r.Cluster.AlterTopicConfigs(ctx, b, asked, true)
		for _, t := range chunk {
			if cluster.LacksACL(failed[t.Name]) { // another error may only say that the topic doesn't exist yet
				return fmt.Errorf("topic %s: %w", t.Name, failed[t.Name])
			}
			t.unalterable = errors.Is(failed[t.Name], cluster.ErrUnsupported)
		}
		return err
	})
}

// registerProducer gives the journal the ID of a producer, unless it has one.
func (r *replay) registerProducer(ctx context.Context, t *topic) error {
	if r.DryRun || r.journal.Producer != nil {
		return nil
	}
	return r.withMetadata(ctx, func(_ cluster.Metadata, b cluster.Broker) error {
		id, _, err := r.Cluster.NewProducer(ctx, cluster.Replica{Topic: t.Name, Broker: b})
		if err != nil {
			return fmt.Errorf("register an idempotent producer, which stores each record once: %w", err)
		}
		r.journal.Producer = &id
		return nil
	})
}

// findRecords sets Append for the topics that have records, and refuses them unless that is allowed.
func (r *replay) findRecords(ctx context.Context, m cluster.Metadata, topics []*topic) error {
	var parts []*partition // also those that only the cluster has
	for _, t := range topics {
		for number := range m.Topics[t.Name].Leaders {
			parts = append(parts, &partition{TopicPartition: naming.TopicPartition{Topic: t.Name, Partition: int32(number)}, topic: t})
		}
	}
	var mu sync.Mutex
	err := r.onLeaders(ctx, parts, func(*partition) bool { return true }, func(s share) {
		starts, ends := r.bounds(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		for p, start := range starts {
			p.topic.Append = p.topic.Append || ends[p] > start
			if int(p.Partition) < len(p.topic.parts) {
				p.topic.parts[p.Partition].Start = ends[p] // for a dry run
				p.topic.parts[p.Partition].Origin = ends[p]
				p.topic.parts[p.Partition].FirstLogStart = start
				continue
			}
			if p.topic.Others == nil {
				p.topic.Others = map[int32]int64{}
			}
			p.topic.Others[p.Partition] = ends[p]
		}
	})
	if err != nil {
		return err
	}
	var used []string
	for _, t := range topics {
		switch partitions := len(m.Topics[t.Name].Leaders); {
		case t.Append && t.source.SetAside != "" && t.OldID == m.Topics[t.Name].ID:
			return fmt.Errorf("topic %s was created again, and the mirror has that one: "+
				"to restore the deleted one, give %s as the backup, with --append or --rename", t.Name, t.source.SetAside)
		case t.Append && !r.Append && !t.source.Unused:
			used = append(used, t.Name)
		case t.Append && partitions < len(t.parts):
			return fmt.Errorf("topic %s has records, and only %d of the backup's %d partitions: "+
				"add them with klogfs topic alter --partitions %[3]d, or use --rename",
				t.Name, partitions, len(t.parts))
		}
	}
	if r.journal.Finished != "" && slices.ContainsFunc(topics, func(t *topic) bool { return t.Append }) {
		r.Warn("the cluster may have these records already: the same restore has finished before, in " + usertext.ShellPath(r.journal.Finished))
	}
	if len(used) > 0 && r.journal.canContinue() {
		return fmt.Errorf("the cluster already has records in %s: send only what the backup has gained with --catch-up, "+
			"choose another name with --rename OLD=NEW, or add all records again with --append", usertext.Summary(used))
	}
	if len(used) > 0 && r.journal.Round > 0 {
		return Refuse("the backup has the new topic %s, but the target already has records there: delete it in the target, or add to it with --append",
			usertext.Summary(used))
	}
	if len(used) > 0 {
		return fmt.Errorf("the cluster already has records in %s: "+
			"choose another name with --rename OLD=NEW, leave them out with --exclude, or add to them with --append",
			usertext.Summary(used))
	}
	return nil
}
