package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// Plan says what happens to a topic of the cluster.
type Plan struct {
	// Create is set if the cluster lacks the topic, and Append if the topic has records.
	Create bool `json:"create"`
	Append bool `json:"append"`
	// Compacts is set if the topic is compacted while it gets its records.
	Compacts bool `json:"compacts,omitempty"`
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
	earlier := maps.Clone(r.journal.Topics)
	if err := r.forgetOutdated(ctx, m); err != nil {
		return err
	}
	unplanned, err := r.addTopics(m, earlier)
	if err != nil {
		return err
	}
	if err := r.planRound(ctx, m); err != nil {
		return err
	}
	r.noteSelections()
	if len(unplanned) > 0 {
		if err := r.planTopics(ctx, m, unplanned); err != nil {
			return err
		}
	}
	return r.checkPolicies(ctx, func(t *topic) bool {
		_, exists := m.Topics[t.Name]
		return exists
	})
}

// planTopics makes the plans of some topics.
func (r *replay) planTopics(ctx context.Context, m cluster.Metadata, topics []*topic) error {
	if err := r.checkOtherRestores(m, topics); err != nil {
		return err
	}
	var current map[string]cluster.TopicConfig
	err := sideBySide(ctx,
		func(ctx context.Context) error {
			return r.checkAlter(ctx, filter(topics, func(t *topic) bool { return t.Create }))
		},
		func(ctx context.Context) error { return r.registerProducer(ctx, topics[0]) },
		func(ctx context.Context) error { return r.findRecords(ctx, m, topics) },
		func(ctx context.Context) error { return r.planReplicas(ctx, m, topics) },
		func(ctx context.Context) (err error) {
			current, err = r.readConfigs(ctx, namesOf(filter(topics, func(t *topic) bool { return !t.Create })))
			return err
		})
	if err != nil {
		return err
	}
	if err := r.checkRepeats(ctx, m, topics); err != nil {
		return err
	}
	return r.planSettings(ctx, topics, current)
}

// sideBySide runs some steps at once, and returns the error that they would have if one ran after the other.
func sideBySide(ctx context.Context, steps ...func(context.Context) error) (first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make([]chan error, len(steps))
	for i, step := range steps {
		results[i] = make(chan error, 1)
		go func() { results[i] <- step(ctx) }()
	}
	for _, result := range results {
		first = cmp.Or(first, <-result)
		if first != nil {
			cancel()
		}
	}
	return first
}

// forgetOutdated removes the plans of earlier runs for topics that aren't as these have left them.
func (r *replay) forgetOutdated(ctx context.Context, m cluster.Metadata) error {
	var unsure []string
	for name, t := range r.journal.Topics {
		current, exists := m.Topics[name]
		gone := !exists || t.HasBegun() && t.ID != current.ID
		switch {
		case t.LeftOut:
		case gone && t.Again: // only its new records are selected
			return fmt.Errorf("topic %s has just been deleted in the cluster", name)
		case gone || t.is(taken):
			delete(r.journal.Topics, name)
		case t.is(planned):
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

// isIn reports whether a topic's configuration has got First. Only restores set anyTime.
func (p *Plan) isIn(c cluster.TopicConfig) bool {
	if claim := c.Own[afterKey]; isClaim(claim) {
		return claim == p.First[afterKey]
	}
	return c.Err != nil || c.Own[beforeKey] == anyTime || c.Own[differenceKey] == anyTime || maps.Equal(topicConfig(c.Own).with(p.First), topicConfig(c.Own))
}

// addTopics sets topics and parts. It returns the topics without a plan. earlier also has the plans that were outdated.
func (r *replay) addTopics(m cluster.Metadata, earlier map[string]*topicState) (unplanned []*topic, _ error) {
	for _, source := range r.Topics {
		t := &topic{topicState: r.journal.Topics[source.Name], source: source}
		switch {
		case t.topicState == nil:
			_, exists := m.Topics[source.Name]
			t.topicState = r.journal.newTopicState(source, earlier[source.Name])
			t.Create = !exists
			unplanned = append(unplanned, t)
		case t.OldID != source.OldID:
			return nil, r.journal.Outdated(source.OldName)
		case r.journal.Continues:
			t.beginRound(r.journal)
		}
		r.addParts(t)
		t.beginDeletions()
		r.topics = append(r.topics, t)
	}
	return unplanned, nil
}

func (r *replay) addParts(t *topic) {
	for number, log := range t.source.Logs {
		p := &partition{
			partitionState: t.Partitions[number], TopicPartition: naming.TopicPartition{Topic: t.Name, Partition: int32(number)},
			topic: t, source: log, index: len(r.parts),
		}
		p.inDoubt = t.HasBegun() && !r.journal.Continues && p.Mark.Next < log.End
		t.totals.Add(log.Totals)
		t.parts = append(t.parts, p)
		r.parts = append(r.parts, p)
	}
}

// newTopicState adds a topic. earlier may be an outdated plan for it.
func (j *Journal) newTopicState(source Topic, earlier *topicState) *topicState {
	t := &topicState{Name: source.Name, OldName: source.OldName, OldID: source.OldID, FirstRow: j.RowBytes, Committed: map[string]bool{}}
	for number, log := range source.Logs {
		p := &partitionState{Extent: log.Extent, Records: log.Records, Mark: mark{Next: log.Start}, Row: j.newRow()}
		if earlier != nil && !earlier.HasBegun() { // the user hasn't begun anew, so lost records count
			p.Records = max(p.Records, earlier.Partitions[number].Records)
		}
		t.Partitions = append(t.Partitions, p)
	}
	if earlier != nil {
		j.Table = table{}
	}
	j.Topics[source.Name] = t
	return t
}

// Outdated returns the error for a topic that has changed in the backup since the first run.
func (j *Journal) Outdated(topic string) error {
	if j.Round > 0 {
		return Refuse("the backup no longer has the topic %s that was restored, or has a new one with that name: %s", topic, j.StartOver())
	}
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
			writes := o != nil && !o.is(taken) && (!o.HasBegun() || o.ID == m.Topics[t.Name].ID)
			if writes && dir != r.journal.Dir && other.ClusterID == r.Cluster.ID() && !t.Create {
				return fmt.Errorf("an unfinished restore of %s writes to topic %s: run that command again, or delete the topic; to go on without it, remove %s",
					other.Command, t.Name, usertext.ShellPath(dir))
			}
		}
	}
	return err
}
