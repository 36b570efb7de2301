package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// holding returns the settings with which a topic takes all records, and keeps them as they are.
//
// Some clusters fix cleanup.policy when a topic is created. So a topic has its final policy from the start if it can, and a lag
// holds the cleaner back. But a compacted topic refuses records without keys. Where the lag is refused, as by MSK Serverless,
// an audit verifies only that each key ends with the backup's value.
func (d *draft) holding(t *topic, claim string) topicConfig {
	effective := d.effective()
	held := topicConfig{timestampTypeKey: "CreateTime", beforeKey: anyTime, afterKey: claim}
	if d.keyless != "" || d.startsCompaction(t) || t.Create && !effective.has(policyKey) {
		held[policyKey] = "delete"
	}
	during := effective.with(held)
	if during.deletes() {
		held[retentionTimeKey] = "-1"
		held[retentionSizeKey] = "-1"
	}
	if during.compacts() && !t.unalterable {
		held[minLagKey] = anyTime
		// A store may have one below the other already. That stays, because no client could put it back.
		if most := effective.number(maxLagKey, math.MaxInt64); most < math.MaxInt64 && most >= effective.number(minLagKey, 0) {
			held[maxLagKey] = anyTime // it can't be below the other
		}
	}
	if largest := int64(t.totals.Largest); largest > effective.number(maxBatchKey, defaultMaxBatch) {
		held[maxBatchKey] = fmt.Sprint(min(largest+largest/8, math.MaxInt32)) // a batch that is compressed again may grow
	}
	return held
}

// holdSettings sets held, without the settings that the cluster refuses: check tells whether that matters.
func (r *replay) holdSettings(ctx context.Context, topics []*topic, drafts map[*topic]*draft) error {
	held := map[*topic]topicConfig{}
	for _, t := range topics {
		held[t] = drafts[t].holding(t, r.claim())
	}
	older := map[*topic]topicConfig{}
	var retained, cleaned []string
	var failed error
	err := r.dropRefused(ctx, topics, held, func(t *topic, key string, reason error) {
		switch d := drafts[t]; {
		case key == policyKey && d.startsCompaction(t):
			failed = cmp.Or(failed, t.policyRefused(d.added[key], reason))
		case key == beforeKey:
			older[t] = topicConfig{differenceKey: anyTime}
		case key == minLagKey, key == maxLagKey:
			cleaned = append(cleaned, t.Name)
			delete(held[t], minLagKey)
		case key == retentionTimeKey, key == retentionSizeKey:
			retained = append(retained, t.Name)
			if t.Append && !d.effective().deletes() {
				delete(held[t], policyKey) // retention would delete the records that the topic has
			}
		}
	})
	if err != nil || failed != nil {
		return cmp.Or(err, failed)
	}
	err = r.dropRefused(ctx, slices.Collect(maps.Keys(older)), older, func(*topic, string, error) {})
	for _, t := range topics {
		drafts[t].held = held[t].with(older[t])
	}
	r.warnOf(retained, "the cluster doesn't let retention be turned off for %s")
	r.warnOf(cleaned, "the cluster doesn't let compaction wait for %s: it may remove replaced values before they are read back")
	return err
}

// check returns an error if the topic would change or delete restored records with a configuration.
func (t *topic) check(c topicConfig) error {
	_, known := c[policyKey]
	wanted, planned := t.First[policyKey]
	switch {
	case known && planned && !c.hasPolicyOf(t.First):
		return fmt.Errorf("topic %s has %s=%s instead of %s: restore into another one with --rename", t.Name, policyKey, c[policyKey], wanted)
	case c.compacts() && !t.Compacts:
		return fmt.Errorf("topic %s keeps %s=%s, which would remove records: restore into a new topic with --rename",
			t.Name, policyKey, c[policyKey])
	case t.totals.Records == 0:
		return nil
	case c[timestampTypeKey] == "LogAppendTime":
		return fmt.Errorf("topic %s keeps %s=LogAppendTime, which would replace the timestamps: allow CreateTime in the cluster",
			t.Name, timestampTypeKey)
	case c.deletes():
		return t.checkRetention(c)
	}
	return nil
}

func (t *topic) checkRetention(c topicConfig) error {
	const margin = time.Hour // for the restore itself
	age := c.number(retentionTimeKey, -1)
	if age >= 0 && t.totals.Oldest >= 0 && time.Now().Add(margin).UnixMilli()-t.totals.Oldest > age {
		return fmt.Errorf("topic %s keeps %s=%d, which would delete its records from %s: "+
			"create it with a longer retention, or leave them out with --since",
			t.Name, retentionTimeKey, age, time.UnixMilli(t.totals.Oldest).Format(time.RFC3339))
	}
	size := c.number(retentionSizeKey, -1)
	if size >= 0 && slices.ContainsFunc(t.parts, func(p *partition) bool { return p.source.Bytes > size }) {
		return fmt.Errorf("topic %s keeps %s=%d, which would delete records: create it with a higher limit, or leave some out with --since",
			t.Name, retentionSizeKey, size)
	}
	return nil
}
