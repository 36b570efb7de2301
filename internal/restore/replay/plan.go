package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// Plan says what happens to a topic of the cluster.
type Plan struct {
	// Create is set if the cluster lacks the topic, and Append if the topic has records.
	Create bool `json:"create"`
	Append bool `json:"append"`
	// Replicas is −1 for the cluster's default.
	Replicas int16 `json:"replicas"`
	// First has the settings with which the topic gets its records, and Final the changes once these are verified.
	// Retention has the changes that are left to the user. Nil removes a key.
	First     map[string]string  `json:"first"`
	Final     map[string]*string `json:"final"`
	Retention map[string]*string `json:"retention"`
}

// plan decides what happens to the topics that no earlier run has planned. It changes no topic and no group.
func (r *replay) plan(ctx context.Context) error {
	var m cluster.Metadata
	err := r.withMetadata(ctx, func(current cluster.Metadata, _ cluster.Broker) error {
		m = current
		for _, t := range r.Topics {
			if err := m.Topics[t.Name].Err; err != nil {
				return fmt.Errorf("%s: %w", t.Name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := r.forgetOutdated(ctx, m); err != nil {
		return err
	}
	unplanned, err := r.addTopics(m)
	if err != nil || len(unplanned) == 0 {
		return err
	}
	if err := r.checkOtherRestores(m, unplanned); err != nil {
		return err
	}
	if err := r.checkAbilities(ctx, unplanned); err != nil {
		return err
	}
	if err := r.findRecords(ctx, m, unplanned); err != nil {
		return err
	}
	if err := r.planReplicas(ctx, m, unplanned); err != nil {
		return err
	}
	return r.planSettings(ctx, unplanned)
}

// forgetOutdated removes the plans of earlier runs for topics that aren't as these have left them.
func (r *replay) forgetOutdated(ctx context.Context, m cluster.Metadata) error {
	var unsure []string
	for name, t := range r.journal.Topics {
		if current, exists := m.Topics[name]; !exists || t.Begun && t.ID != current.ID {
			delete(r.journal.Topics, name)
		} else if !t.Begun {
			unsure = append(unsure, name)
		}
	}
	configs, err := r.readConfigs(ctx, unsure)
	for name, c := range configs {
		if err == nil && !r.journal.Topics[name].isIn(c) {
			delete(r.journal.Topics, name)
		}
	}
	return err
}

// isIn reports whether a topic's configuration has got First. Nobody else sets anyTime.
func (p *Plan) isIn(c cluster.TopicConfig) bool {
	return c.Err != nil || c.Own[beforeKey] == anyTime || c.Own[differenceKey] == anyTime || maps.Equal(config(c.Own).with(p.First), config(c.Own))
}

// addTopics sets topics and parts. It returns the topics without a plan.
func (r *replay) addTopics(m cluster.Metadata) (unplanned []*topic, _ error) {
	var shrunk []string
	for _, source := range r.Topics {
		t := &topic{topicState: r.journal.Topics[source.Name], source: source}
		_, exists := m.Topics[source.Name]
		if t.topicState != nil && t.OldID != source.OldID {
			return nil, r.journal.Outdated(source.OldName)
		}
		if t.topicState == nil {
			t.topicState, unplanned = newTopicState(source, r.journal.RowBytes), append(unplanned, t)
			t.Create, r.journal.Topics[source.Name] = !exists, t.topicState
		}
		for number, log := range source.Logs {
			p := &partition{
				partitionState: t.Partitions[number], TopicPartition: layout.TopicPartition{Topic: t.Name, Partition: int32(number)},
				topic: t, source: log, index: len(r.parts),
			}
			if p.inDoubt = t.Begun && p.Mark.Next < log.End; p.hasShrunk() {
				shrunk = append(shrunk, p.String())
			}
			t.totals.Add(log.Totals)
			t.parts, r.parts = append(t.parts, p), append(r.parts, p)
		}
		r.topics = append(r.topics, t)
	}
	r.warnOf(shrunk, "retention or compaction has removed records from the backup since the restore began, so the cluster may lack records or keys of %s")
	return unplanned, nil
}

func newTopicState(source Topic, firstRow int64) *topicState {
	t := &topicState{Name: source.Name, OldName: source.OldName, OldID: source.OldID, FirstRow: firstRow, Committed: map[string]bool{}}
	for _, log := range source.Logs {
		t.Partitions = append(t.Partitions, &partitionState{Extent: log.Extent, Records: log.Records, Mark: mark{Next: log.Start}})
	}
	return t
}

// Outdated returns the error for a topic that has changed in the backup since the first run.
func (j *Journal) Outdated(topic string) error {
	return fmt.Errorf("the backup no longer has the topic %s that this restore has begun with: to give that restore up, remove %s",
		topic, usertext.ShellPath(j.Dir))
}

// checkOtherRestores refuses topics that another command has begun to restore. They would get their records twice, and keep
// the settings of that restore.
func (r *replay) checkOtherRestores(m cluster.Metadata, topics []*topic) error {
	others, err := unfinished(filepath.Dir(r.journal.Dir), "")
	for dir, other := range others {
		for _, t := range topics {
			o := other.Topics[t.Name]
			if o != nil && dir != r.journal.Dir && other.ClusterID == r.Cluster.ID() && !t.Create && (!o.Begun || o.ID == m.Topics[t.Name].ID) {
				return fmt.Errorf("an unfinished restore of %s writes to topic %s: run that command again, or delete the topic; to go on without it, remove %s",
					other.Command, t.Name, usertext.ShellPath(dir))
			}
		}
	}
	return err
}

// checkAbilities finds out before anything is changed whether the user can produce, and can give the topics their settings.
func (r *replay) checkAbilities(ctx context.Context, topics []*topic) error {
	err := r.inChunks(ctx, topics, func(chunk []*topic, _ cluster.Metadata, b cluster.Broker) error {
		failed, err := r.configure(ctx, b, chunk, func(*topic) (config, bool) { return config{timestampTypeKey: "CreateTime"}, false }, true)
		for _, t := range chunk {
			if cluster.LacksACL(failed[t]) { // other errors are about topics that don't exist yet
				return fmt.Errorf("topic %s: %w", t.Name, failed[t])
			}
		}
		return err
	})
	if err != nil || r.DryRun || r.journal.Producer != nil {
		return err
	}
	return r.withMetadata(ctx, func(_ cluster.Metadata, b cluster.Broker) error {
		id, _, err := r.Cluster.NewProducer(ctx, cluster.Replica{Topic: topics[0].Name, Broker: b})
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
			parts = append(parts, &partition{TopicPartition: layout.TopicPartition{Topic: t.Name, Partition: int32(number)}, topic: t})
		}
	}
	var mu sync.Mutex
	err := r.onLeaders(ctx, parts, func(*partition) bool { return true }, func(s share) {
		starts, ends := r.ends(ctx, s, cluster.Earliest), r.ends(ctx, s, cluster.Latest)
		mu.Lock()
		defer mu.Unlock()
		for p, start := range starts {
			p.topic.Append = p.topic.Append || ends[p] > start
			if int(p.Partition) < len(p.topic.parts) {
				p.topic.parts[p.Partition].Start = ends[p] // for a dry run
			}
		}
	})
	if err != nil {
		return err
	}
	var used, wider []string
	for _, t := range topics {
		switch partitions := len(m.Topics[t.Name].Leaders); {
		case t.Append && t.source.SetAside != "" && t.OldID == m.Topics[t.Name].ID:
			return fmt.Errorf("topic %s was created again, and the mirror has that one: to restore the deleted one, give %s as the backup, with --append or --rename", t.Name, t.source.SetAside)
		case t.Append && !r.Append:
			used = append(used, t.Name)
		case t.Append && partitions < len(t.parts):
			return fmt.Errorf("topic %s has records, and only %d of the backup's %d partitions: add them with klogfs topic alter --partitions %[3]d, or use --rename",
				t.Name, partitions, len(t.parts))
		case partitions > len(t.parts):
			wider = append(wider, t.Name)
		}
	}
	if r.journal.Finished != "" && slices.ContainsFunc(topics, func(t *topic) bool { return t.Append }) {
		r.Warn("the cluster may have these records already: the same restore has finished before, in " + usertext.ShellPath(r.journal.Finished))
	}
	if len(used) > 0 {
		return fmt.Errorf("the cluster already has records in %s: choose another name with --rename OLD=NEW, leave them out with --exclude, or add to them with --append",
			usertext.Summary(used))
	}
	r.warnOf(wider, "new records of a key may go to another partition than its restored ones, because the cluster has more partitions of %s")
	return nil
}

// planReplicas chooses the replication factors, and checks that the topics can be created.
func (r *replay) planReplicas(ctx context.Context, m cluster.Metadata, topics []*topic) error {
	var created []*topic
	var fewer []string
	for _, t := range topics {
		if t.Replicas = int16(m.Topics[t.Name].ReplicationFactor); t.Create {
			t.Replicas, created = cmp.Or(r.Replicas, int16(min(t.source.Replicas, len(m.Brokers)))), append(created, t)
		}
		if t.Create && r.Replicas == 0 && int(t.Replicas) < t.source.Replicas {
			fewer = append(fewer, t.Name)
		}
	}
	r.warnOf(fewer, fmt.Sprintf("the replication factor is only %d, the number of running brokers, for %%s", len(m.Brokers)))
	refused, err := r.try(ctx, created, nil)
	lasting := refused
	if err == nil && r.Replicas == 0 {
		for t := range refused {
			t.Replicas = -1
		}
		lasting, err = r.try(ctx, slices.Collect(maps.Keys(refused)), nil)
	}
	for _, t := range created {
		if lasting[t] != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, refused[t])
		}
	}
	reasons := map[string][]string{}
	for t, reason := range refused {
		reasons[reason.Error()] = append(reasons[reason.Error()], t.Name)
	}
	for reason, names := range reasons {
		r.Warn(fmt.Sprintf("using the cluster's default replication factor for %s: %s", usertext.Summary(names), reason))
	}
	return err
}
