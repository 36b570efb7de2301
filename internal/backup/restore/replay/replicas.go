package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// planReplicas chooses the replication factors, and checks that the topics can be created.
func (r *replay) planReplicas(ctx context.Context, m cluster.Metadata, topics []*topic) error {
	var created []*topic
	var fewer []string
	for _, t := range topics {
		if !t.Create {
			t.Replicas = int16(m.Topics[t.Name].ReplicationFactor)
			continue
		}
		t.Replicas = cmp.Or(r.Replicas, int16(min(t.source.Replicas, len(m.Brokers))))
		created = append(created, t)
		if r.Replicas == 0 && int(t.Replicas) < t.source.Replicas && t.source.OldReplicas == 0 { // otherwise the checklist has it
			fewer = append(fewer, t.Name)
		}
	}
	r.warnOf(fewer, fmt.Sprintf("the replication factor is only %d, the number of running brokers, for %%s", len(m.Brokers)))
	if err := r.checkCreation(ctx, created); err != nil {
		return err
	}
	return r.checkWidths(ctx, created)
}

// checkWidths fails if the cluster refuses as many partitions as some new topics have. A dry run asks for all. A restore asks only for
// the widest topic, and only so that it doesn't fail after it has created others.
func (r *replay) checkWidths(ctx context.Context, topics []*topic) error {
	if !r.DryRun {
		if len(topics) < 2 {
			return nil
		}
		topics = []*topic{slices.MaxFunc(topics, func(a, b *topic) int { return len(a.parts) - len(b.parts) })}
	}
	topics = filter(topics, func(t *topic) bool { return t.askedPartitions < len(t.parts) })
	for _, t := range topics {
		t.askedPartitions = len(t.parts)
	}
	refused, err := r.try(ctx, topics, nil)
	for _, t := range topics {
		t.askedPartitions = 1
	}
	return cmp.Or(err, firstNotCreated(topics, refused))
}

// checkCreation fails if the cluster refuses some new topics even without settings. The controller's quota counts partitions that
// are only validated, and the creation would then wait for it. So one partition stands for all, unless the cluster refuses that.
func (r *replay) checkCreation(ctx context.Context, topics []*topic) error {
	for _, t := range topics {
		t.askedPartitions = 1
	}
	refused, err := r.tryReplicas(ctx, topics)
	if err != nil {
		return err
	}
	topics = filter(topics, func(t *topic) bool { return refused[t] != nil })
	for _, t := range topics {
		t.askedPartitions = len(t.parts)
	}
	refused, err = r.tryReplicas(ctx, topics)
	return cmp.Or(err, firstNotCreated(topics, refused))
}

func firstNotCreated(topics []*topic, refused map[*topic]error) error {
	for _, t := range topics {
		if refused[t] != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, refused[t])
		}
	}
	return nil
}

// tryReplicas returns the new topics that the cluster refuses. Those that it accepts with its default replication factor get that.
func (r *replay) tryReplicas(ctx context.Context, topics []*topic) (map[*topic]error, error) {
	refused, err := r.try(ctx, topics, nil)
	if err != nil || r.Replicas != 0 {
		return refused, err
	}
	topics = filter(topics, func(t *topic) bool { return refused[t] != nil })
	own := map[*topic]int16{}
	for _, t := range topics {
		own[t] = t.Replicas
		t.Replicas = -1
	}
	lasting, err := r.try(ctx, topics, nil)
	if err != nil {
		return nil, err
	}
	reasons := map[string][]string{}
	for _, t := range topics {
		if lasting[t] != nil {
			t.Replicas = own[t]
			continue
		}
		reason := refused[t].Error()
		reasons[reason] = append(reasons[reason], t.Name)
		delete(refused, t)
	}
	for reason, names := range reasons {
		r.Warn(fmt.Sprintf("using the cluster's default replication factor for %s: %s", usertext.Summary(names), reason))
	}
	return refused, nil
}
