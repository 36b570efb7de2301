package replay

import (
	"context"
	"maps"
	"slices"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/config"
)

// outlook says which settings a topic ends with. Each run finds that anew, so that it follows changes in both clusters.
type outlook struct {
	// exists is false for a new topic in a dry run.
	exists bool
	// own has the keys that are set for the topic while it gets its records, unless unreadable says why they are unknown.
	own        topicConfig
	unreadable error
	// raised has the old values that the topic gets, because the cluster's defaults may keep less.
	raised topicConfig
	// stuck has the keys of Final that the cluster has refused to change.
	stuck []string
}

// old returns the values that are known to have applied to the topic in the backup.
func (t *topic) old() topicConfig { return topicConfig(t.source.Inherited).with(t.source.Config) }

// isOff reports whether a key is left to the script for retention.
func (t *topic) isOff(key string) bool {
	_, off := t.Retention[key]
	return off
}

// raisedPlan returns the plan with the raised values.
func (t *topic) raisedPlan() Plan {
	plan := t.Plan
	plan.Final = changes{}
	maps.Copy(plan.Final, t.Final)
	plan.Retention = maps.Clone(t.Retention)
	for key, value := range t.raised {
		switch {
		case !t.isOff(key):
			plan.Final[key] = &value
		case value == "-1": // the topic has that
			delete(plan.Retention, key)
		default:
			plan.Retention[key] = &value
		}
	}
	return plan
}

// ownInTheEnd returns the keys that are set for the topic once the script for retention has run.
func (t *topic) ownInTheEnd() topicConfig {
	later := t.raisedPlan().Final
	maps.Copy(later, t.Retention)
	own := t.own.with(nil)
	for key, value := range later {
		switch {
		case slices.Contains(t.stuck, key), key == policyKey && !t.needsPolicy():
		case t.raised.has(key):
			own[key] = t.raised[key]
		case value != nil:
			own[key] = *value
		default:
			delete(own, key)
		}
	}
	return own
}

// planRaises sets the outlooks of the topics. It changes nothing in the cluster.
func (r *replay) planRaises(ctx context.Context) error {
	if err := r.readOutlooks(ctx); err != nil {
		return err
	}
	r.readDefaults(ctx)
	for _, t := range r.topics {
		t.raised = t.toRaise(r.defaults)
	}
	for _, key := range config.KeepingKeys {
		topics := filter(r.topics, func(t *topic) bool { return t.raised.has(key) })
		refused, err := r.tryValues(ctx, topics, key, func(t *topic) *string { return new(t.raised[key]) })
		if err != nil {
			return err
		}
		for _, t := range topics {
			if refused[t] != nil {
				delete(t.raised, key) // listSettings names it
			}
		}
	}
	return nil
}

// toRaise returns the old values of the keys for which the topic would get a default that may keep less.
func (t *topic) toRaise(defaults topicConfig) topicConfig {
	raised := topicConfig{}
	old := t.old()
	own := t.ownInTheEnd()
	for _, key := range config.KeepingKeys {
		// A catch-up changes only the script, because the user may have chosen the other settings.
		mayRaise := t.isOff(key) || !t.Again && t.unreadable == nil && defaults.has(key)
		if mayRaise && !own.has(key) && config.KeepsLess(defaults[key], old[key]) {
			raised[key] = old[key]
		}
	}
	return raised
}

func (r *replay) readOutlooks(ctx context.Context) error {
	err := r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error {
		for _, t := range r.topics {
			_, listed := m.Topics[t.Name]
			t.exists = listed || !r.DryRun
		}
		return nil
	})
	if err != nil {
		return err
	}
	current, err := r.readConfigs(ctx, namesOf(filter(r.topics, func(t *topic) bool { return t.exists })))
	if err != nil {
		return err
	}
	r.noteDefaults(current)
	for _, t := range r.topics {
		t.own = current[t.Name].Own
		t.unreadable = current[t.Name].Err
		if r.DryRun || t.configured { // a broker may not know of the change yet
			t.own = t.own.with(t.First)
		}
	}
	return nil
}

// noteDefaults notes what some topics inherit.
func (r *replay) noteDefaults(configs map[string]cluster.TopicConfig) {
	for _, c := range configs {
		maps.Copy(r.defaults, c.Inherited)
	}
}

// readDefaults finds the defaults that the settings of the restore hide. The answer to CreateTopics won't do: it has the defaults of
// the controller, whose server.properties may be another.
func (r *replay) readDefaults(ctx context.Context) {
	r.defaultsErr = r.look(ctx, func(ctx context.Context, v *cluster.View) error {
		server, err := r.Cluster.BrokerConfig(ctx, v.Any)
		r.noteServer(server)
		return err
	})
	if r.defaults.has(retentionTimeKey) && r.defaultsErr == nil {
		return
	}
	// A user who may not describe brokers sees most defaults beside a topic's own values, but log.retention.hours only in other topics.
	_ = r.look(ctx, func(ctx context.Context, v *cluster.View) error { // listSettings names what stays unknown
		const mostAsked = 20
		others := maps.Clone(v.Topics)
		for _, t := range r.topics {
			delete(others, t.Name)
		}
		names := slices.Sorted(maps.Keys(others))
		err := r.Cluster.TopicConfigsOf(ctx, v.Any, names[:min(len(names), mostAsked)], func(_ string, c cluster.TopicConfig) {
			r.defaults = topicConfig(c.Inherited).with(r.defaults)
		})
		if err != nil || len(r.topics) == 0 || !r.topics[0].exists {
			return err
		}
		c, err := r.Cluster.TopicConfig(ctx, v.Any, r.topics[0].Name)
		r.noteServer(c.Broker)
		return err
	})
}

// noteServer adds the defaults that some server properties give.
func (r *replay) noteServer(server config.Server) {
	for key, v := range config.Effective(server.InMilliseconds(), nil) {
		if v.Source == config.SourceStore && !r.defaults.has(key) {
			r.defaults[key] = v.Value
		}
	}
}

// tryValues returns the reasons why the cluster would refuse to change a key of some topics. Nil removes the key.
func (r *replay) tryValues(ctx context.Context, topics []*topic, key string, value func(*topic) *string) (map[*topic]error, error) {
	existing := filter(topics, func(t *topic) bool { return t.exists })
	refused, err := r.alter(ctx, existing, func(t *topic) changes { return changes{key: value(t)} }, true)
	if err != nil && !cluster.LacksACL(err) { // a round without new records needs no AlterConfigs
		return nil, err
	}
	missing := filter(topics, func(t *topic) bool { return !t.exists && value(t) != nil })
	configs := map[*topic]topicConfig{}
	for _, t := range missing {
		configs[t] = topicConfig{key: *value(t)}
	}
	notCreated, err := r.tryAlike(ctx, missing, configs)
	maps.Copy(refused, notCreated)
	return refused, err
}
