package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

const retentionFile = "enable-retention.sh"

// releaseTopics gives the topics their own settings, and writes the script for their retention.
func (r *replay) releaseTopics(ctx context.Context) (err error) {
	if err := r.planRaises(ctx); err != nil {
		return err
	}
	if err := r.release(ctx, r.topics); err != nil {
		return err
	}
	if err := r.listSettings(ctx); err != nil {
		return err
	}
	r.warnOf(namesOf(filter(r.topics, (*topic).wouldLoseMore)),
		"the cluster has a shorter retention.ms for %s than the backup, which would delete restored records: change it in "+retentionFile)
	const purpose = "Turns retention on again. The brokers then delete what is too old, for good. " +
		"With --delete-config, a topic gets their default."
	r.report.RetentionFile, err = r.writeScript(retentionFile, purpose, r.retentionScript())
	return err
}

// wouldLoseMore reports whether the script for retention would delete restored records that the backup's setting keeps.
func (t *topic) wouldLoseMore() bool {
	own := t.Retention[retentionTimeKey]
	if own == nil || t.totals.Records == 0 || t.totals.Oldest < 0 {
		return false
	}
	age := time.Now().UnixMilli() - t.totals.Oldest
	deletes := func(c topicConfig) bool {
		limit := c.number(retentionTimeKey, -1)
		return limit >= 0 && limit < age
	}
	return deletes(topicConfig{retentionTimeKey: *own}) && !deletes(t.old())
}

// release gives some topics their own settings, except for retention. The policy comes first: with the wrong one, the
// other settings could delete records.
func (r *replay) release(ctx context.Context, topics []*topic) error {
	late := filter(topics, (*topic).needsPolicy)
	if err := r.changePolicies(ctx, late, false); err != nil {
		return err
	}
	if err := r.awaitPolicies(ctx, late); err != nil {
		return err
	}
	final, err := r.finalChanges(ctx, topics)
	if err != nil {
		return err
	}
	refused, err := r.alter(ctx, topics, func(t *topic) changes { return final[t] }, false)
	if err != nil {
		return err
	}
	return r.releaseByKey(ctx, filter(topics, func(t *topic) bool { return refused[t] != nil }), final)
}

// finalChanges returns what is left of Final once the topics have their policies. A new topic without a policy of its own keeps
// "delete", unless that is known to be the default of the brokers.
func (r *replay) finalChanges(ctx context.Context, topics []*topic) (map[*topic]changes, error) {
	var defaults map[string]string
	if i := slices.IndexFunc(topics, func(t *topic) bool { return t.Create }); i >= 0 {
		err := r.withMetadata(ctx, func(_ cluster.Metadata, b cluster.Broker) error {
			c, err := r.Cluster.TopicConfig(ctx, b, topics[i].Name)
			defaults = c.Broker
			return err
		})
		if err != nil && !errors.Is(err, cluster.ErrUnsupported) {
			return nil, err
		}
	}
	final := map[*topic]changes{}
	for _, t := range topics {
		final[t] = t.raisedPlan().Final
		if t.needsPolicy() || defaults["log."+policyKey] != "delete" {
			delete(final[t], policyKey)
		}
	}
	return final, nil
}

// releaseByKey makes the final changes of some topics one by one, because a refusal doesn't name its key. It fails if a
// setting stays that changes what becomes of records, and warns of the others.
func (r *replay) releaseByKey(ctx context.Context, topics []*topic, final map[*topic]changes) (failed error) {
	keys := changes{}
	for _, t := range topics {
		maps.Copy(keys, final[t])
	}
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(keys))) { // minLagKey must be lowered before maxLagKey
		changed := filter(topics, func(t *topic) bool {
			_, has := final[t][key]
			return has
		})
		refused, err := r.alter(ctx, changed, func(t *topic) changes { return changes{key: final[t][key]} }, false)
		if err != nil {
			return err
		}
		failed = cmp.Or(failed, r.reportKept(key, changed, refused))
	}
	return failed
}

// reportKept reports the topics that keep the restore's value of a key.
func (r *replay) reportKept(key string, topics []*topic, refused map[*topic]error) error {
	topics = filter(topics, func(t *topic) bool { return refused[t] != nil })
	if len(topics) == 0 || key == policyKey { // that is "delete", with the key or without it
		return nil
	}
	for _, t := range topics {
		if key == minLagKey || key == maxLagKey || key == timestampTypeKey && t.Final[key] != nil {
			return fmt.Errorf("topic %s keeps %s=%s, which was only meant for the restore: %w: allow the change to %s in the cluster",
				t.Name, key, t.First[key], refused[t], *cmp.Or(t.Final[key], new("the default")))
		}
		t.stuck = append(t.stuck, key)
	}
	r.Warn(fmt.Sprintf("%s: keeping the restore's %s, because the cluster refuses the change: %v",
		usertext.Summary(namesOf(topics)), key, refused[topics[0]]))
	return nil
}

// alter changes the settings of some topics, and returns the reasons of those that the cluster refuses.
func (r *replay) alter(ctx context.Context, topics []*topic, changesOf func(*topic) changes, onlyCheck bool) (map[*topic]error, error) {
	refused := map[*topic]error{}
	topics = filter(topics, func(t *topic) bool { return len(changesOf(t)) > 0 })
	return refused, r.inChunks(ctx, topics, func(chunk []*topic, _ cluster.Metadata, b cluster.Broker) error {
		asked := map[string]changes{}
		for _, t := range chunk {
			asked[t.Name] = changesOf(t)
		}
		failed, err := r.Cluster.AlterTopicConfigs(ctx, b, asked, onlyCheck)
		for _, t := range chunk {
			reason := failed[t.Name]
			if reason != nil && !isRefusal(reason) {
				return fmt.Errorf("give topic %s its own settings: %w", t.Name, reason)
			}
			refused[t] = reason
		}
		return err
	})
}
