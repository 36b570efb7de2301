package replay

import (
	"cmp"
	"context"
	"fmt"

	"klogfs/internal/kafka/cluster"
)

// needsPolicy reports whether the topic gets its records with another cleanup.policy than its final one. A new topic without
// a policy of its own has "delete" all the time.
func (t *topic) needsPolicy() bool {
	policy, changed := t.Final[policyKey]
	return changed && (policy != nil || !t.Create)
}

// finalPolicy returns Final's policy. It is empty for the default of the brokers.
func (t *topic) finalPolicy() topicConfig {
	if policy := t.Final[policyKey]; policy != nil {
		return topicConfig{policyKey: *policy}
	}
	return nil
}

// policyRefused returns the error for a topic that can't get its policy.
func (t *topic) policyRefused(policy string, reason error) error {
	advice := "delete the topic, so that the restore creates it with that policy, or use --rename"
	switch {
	case t.Append:
		advice = "restore into a new topic with --rename"
	case t.Create && t.First == nil: // it can't even be created
		advice = "to do without, create the topic with another cleanup.policy, and add --append"
	case t.Create:
		advice = "delete the topic, and run the command again; if the backup has records without keys, " + keylessAdvice
	}
	return fmt.Errorf("topic %s can't get %s=%s: %w: %s", t.Name, policyKey, policy, reason, advice)
}

// checkOwnPolicies fails if an empty topic has been given another policy than the backup's, unless Append accepts topics as they
// are. It isn't changed, because either one may be what the user wants. Some services report their default as the topic's own.
func (r *replay) checkOwnPolicies(topics []*topic, current map[string]cluster.TopicConfig) error {
	if r.Append {
		return nil
	}
	for _, t := range topics {
		own := topicConfig(current[t.Name].Own)
		policy, set := own[policyKey]
		if set && !own.hasPolicyOf(t.source.Config) {
			wanted := topicConfig{policyKey: "delete"}.with(t.source.Config)[policyKey]
			return fmt.Errorf("topic %s has %s=%s, but the backup has %s: delete the empty topic, change its policy, or keep it with --append",
				t.Name, policyKey, policy, cmp.Or(wanted, "an empty one"))
		}
	}
	return nil
}

// checkPolicies fails if the cluster would refuse the final policy of some topics, which must exist. It changes nothing.
func (r *replay) checkPolicies(ctx context.Context, wanted func(*topic) bool) error {
	return r.changePolicies(ctx, filter(r.topics, func(t *topic) bool { return t.needsPolicy() && wanted(t) }), true)
}

// checkCreated is checkPolicies for the new topics, before they get records.
func (r *replay) checkCreated(ctx context.Context) error {
	return r.checkPolicies(ctx, func(t *topic) bool { return t.Create })
}

// changePolicies gives some topics their final policy. Confluent Cloud refuses the step from delete to compact,delete, but allows
// both steps by way of compact. Only the first of them can be validated.
func (r *replay) changePolicies(ctx context.Context, topics []*topic, onlyCheck bool) error {
	final := func(t *topic) changes { return changes{policyKey: t.Final[policyKey]} }
	refused, err := r.alter(ctx, topics, final, onlyCheck)
	if err != nil {
		return err
	}
	detour := filter(topics, func(t *topic) bool {
		return refused[t] != nil && t.finalPolicy().compacts() && t.finalPolicy().deletes()
	})
	stuck, err := r.alter(ctx, detour, func(*topic) changes { return changes{policyKey: new("compact")} }, onlyCheck)
	if err != nil {
		return err
	}
	detour = filter(detour, func(t *topic) bool { return stuck[t] == nil })
	if !onlyCheck {
		stuck, err = r.alter(ctx, detour, final, false)
	}
	for _, t := range detour {
		refused[t] = stuck[t]
	}
	for _, t := range topics {
		if err == nil && refused[t] != nil {
			err = t.policyRefused(cmp.Or(t.finalPolicy()[policyKey], "(default)"), refused[t])
		}
	}
	return err
}

// awaitPolicies waits until a broker shows the final policies of some topics. A service may accept a change, and ignore it.
func (r *replay) awaitPolicies(ctx context.Context, topics []*topic) error {
	topics = filter(topics, func(t *topic) bool { return t.finalPolicy() != nil })
	return r.inChunks(ctx, topics, func(chunk []*topic, _ cluster.Metadata, b cluster.Broker) error {
		configs := map[string]cluster.TopicConfig{}
		if err := r.readConfigsOf(ctx, b, namesOf(chunk), configs); err != nil {
			return err
		}
		for _, t := range chunk {
			shown := effectiveConfig(configs[t.Name])
			if policy, known := shown[policyKey]; known && !shown.hasPolicyOf(t.finalPolicy()) {
				reason := fmt.Errorf("the cluster has accepted that, but shows %s", policy)
				return cluster.Again(t.policyRefused(t.finalPolicy()[policyKey], reason))
			}
		}
		return nil
	})
}

// replaceEmptyPolicy is for a topic whose policy the cluster refuses. If that is the empty one, a new topic gets settings that also
// keep all records. It reports whether it has changed the draft.
func (r *replay) replaceEmptyPolicy(t *topic, d *draft) bool {
	if !t.Create || d.added.compacts() || d.added.deletes() {
		return false
	}
	d.added = d.added.with(topicConfig{policyKey: "delete", retentionTimeKey: "-1", retentionSizeKey: "-1"})
	r.Warn(fmt.Sprintf("the cluster refuses an empty %s, so topic %s keeps its records with unlimited retention", policyKey, t.Name))
	return true
}
