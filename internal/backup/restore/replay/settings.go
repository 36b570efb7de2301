package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"

	"klogfs/internal/kafka/cluster"
)

// draft is what the settings of a topic are made from.
type draft struct {
	// current is empty for a new topic.
	current cluster.TopicConfig
	// added has the settings that the topic gets from the backup, and held those that replace them during the restore.
	added, held topicConfig
	// keyless, if not empty, says where the backup has a record without a key.
	keyless string
}

// own returns the keys that are set for the topic in the end, and effective all that then apply.
func (d *draft) own() topicConfig       { return d.added.with(d.current.Own) }
func (d *draft) effective() topicConfig { return topicConfig(d.current.Inherited).with(d.own()) }

// startsCompaction reports whether a topic exists, and only the backup's policy makes it a compacted one. A registry's topic
// doesn't count: it gets its policy at once, because a registry may start at any time.
func (d *draft) startsCompaction(t *topic) bool {
	return !t.Create && !t.source.Unused && d.added.compacts() && !effectiveConfig(d.current).compacts()
}

// planSettings sets Compacts, First, Final and Retention.
func (r *replay) planSettings(ctx context.Context, topics []*topic, current map[string]cluster.TopicConfig) error {
	r.noteDefaults(current)
	drafts := map[*topic]*draft{}
	for _, t := range topics {
		drafts[t] = &draft{current: current[t.Name]}
	}
	if err := refuseHeld(topics, current); err != nil {
		return err
	}
	if err := r.checkOwnPolicies(topics, current); err != nil {
		return err
	}
	for _, step := range []func(context.Context, []*topic, map[*topic]*draft) error{r.addSettings, r.findKeyless, r.holdSettings} {
		if err := step(ctx, topics, drafts); err != nil {
			return err
		}
	}
	var overwritten []string
	for _, t := range topics {
		if err := t.adopt(drafts[t]); err != nil {
			return err
		}
		if t.Append && !t.source.Unused && drafts[t].effective().compacts() {
			overwritten = append(overwritten, t.Name)
		}
	}
	r.warnOf(overwritten, "the backup's values come last, so they replace newer ones with the same keys in the compacted %s")
	return nil
}

// adopt makes a draft the plan, or returns why the topic can't take its records with it.
func (t *topic) adopt(d *draft) error {
	own := d.own()
	effective := d.effective()
	t.First = d.added.with(d.held)
	t.Final = changes{}
	t.Retention = changes{}
	for key, value := range d.held {
		later := t.Final
		if effective.deletes() && (key == retentionTimeKey || key == retentionSizeKey) {
			later = t.Retention
		}
		if old, ok := own[key]; !ok {
			later[key] = nil
		} else if old != value {
			later[key] = &old
		}
	}
	during := effective.with(d.held)
	t.Compacts = during.compacts()
	if t.Compacts && d.keyless != "" {
		return fmt.Errorf("topic %s keeps %s=%s, which refuses the record without a key at %s: %s",
			t.Name, policyKey, during[policyKey], d.keyless, keylessAdvice)
	}
	return t.check(during)
}

// addSettings sets added, without the settings that the cluster refuses. listSettings names what a topic lacks.
func (r *replay) addSettings(ctx context.Context, topics []*topic, drafts map[*topic]*draft) error {
	asked := map[*topic]topicConfig{}
	for _, t := range topics {
		d := drafts[t]
		d.added = t.backupSettings(d.current)
		asked[t] = maps.Clone(d.added)
		if d.startsCompaction(t) {
			delete(asked[t], policyKey) // that may take two steps, which checkPolicies tries
		}
	}
	var failed error
	err := r.dropRefused(ctx, topics, asked, func(t *topic, key string, reason error) {
		if key == policyKey && r.replaceEmptyPolicy(t, drafts[t]) {
			return
		}
		d := drafts[t]
		if key == policyKey && !d.added.hasPolicyOf(effectiveConfig(d.current)) {
			failed = cmp.Or(failed, t.policyRefused(d.added[key], reason))
		}
		delete(d.added, key)
	})
	return cmp.Or(err, failed)
}

// backupSettings returns those settings of the backup that a topic gets. It keeps what was set for it in the cluster. If it has
// records, it gets no others either: they might delete these.
func (t *topic) backupSettings(current cluster.TopicConfig) topicConfig {
	added := topicConfig{}
	for key, value := range t.source.Config {
		_, set := current.Own[key]
		if !set && !t.Append {
			added[key] = value
		}
	}
	if !t.Append && topicConfig(current.Inherited).compacts() && !added.with(current.Own).has(policyKey) {
		added[policyKey] = "delete" // as in the backup
	}
	if t.Replicas > 0 && added.number(minInSyncKey, 0) > int64(t.Replicas) {
		added[minInSyncKey] = strconv.Itoa(int(t.Replicas))
	}
	return added
}
