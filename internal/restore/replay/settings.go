package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// Keys of a topic's configuration.
const (
	policyKey, timestampTypeKey, minInSyncKey = "cleanup.policy", "message.timestamp.type", "min.insync.replicas"
	retentionTimeKey, retentionSizeKey        = "retention.ms", "retention.bytes"
	maxBatchKey, segmentSizeKey               = "max.message.bytes", "segment.bytes"
	// Kafka 3.6 has replaced the last of these by the first two.
	beforeKey, afterKey, differenceKey = "message.timestamp.before.max.ms", "message.timestamp.after.max.ms", "message.timestamp.difference.max.ms"
)

// anyTime allows all timestamps. Kafka 3 takes the largest number for "not set".
const anyTime = "9223372036854775806"

// defaultMaxBatch is Kafka's default for maxBatchKey.
const defaultMaxBatch = 1<<20 + batch.LogOverhead

// config is some keys of a topic's configuration.
type config map[string]string

// with returns the keys of both. Those of other take precedence.
func (c config) with(other config) config {
	both := config{}
	maps.Copy(both, c)
	maps.Copy(both, other)
	return both
}

func (c config) number(key string, otherwise int64) int64 {
	if n, err := strconv.ParseInt(strings.TrimSpace(c[key]), 10, 64); err == nil {
		return n
	}
	return otherwise
}

func (c config) compacts() bool { return strings.Contains(c[policyKey], "compact") }

func (c config) deletes() bool {
	policy, ok := c[policyKey]
	return !ok || strings.Contains(policy, "delete")
}

// planSettings sets First, Final and Retention.
func (r *replay) planSettings(ctx context.Context, topics []*topic) error {
	var existing []string
	for _, t := range topics {
		if !t.Create {
			existing = append(existing, t.Name)
		}
	}
	current, err := r.readConfigs(ctx, existing)
	if err != nil {
		return err
	}
	added, err := r.ownSettings(ctx, topics, current)
	if err != nil {
		return err
	}
	own, effective := map[*topic]config{}, map[*topic]config{}
	for _, t := range topics {
		own[t] = added[t].with(current[t.Name].Own)
		effective[t] = config(current[t.Name].Inherited).with(own[t])
	}
	held, err := r.holdingSettings(ctx, topics, effective)
	if err != nil {
		return err
	}
	var overwritten []string
	for _, t := range topics {
		if t.Append && effective[t].compacts() {
			overwritten = append(overwritten, t.Name)
		}
		t.First, t.Final, t.Retention = added[t].with(held[t]), map[string]*string{}, map[string]*string{}
		for key, value := range held[t] {
			later := t.Final
			if effective[t].deletes() && (key == retentionTimeKey || key == retentionSizeKey) {
				later = t.Retention
			}
			if old, ok := own[t][key]; !ok {
				later[key] = nil
			} else if old != value {
				later[key] = &old
			}
		}
		if err := t.check(effective[t].with(held[t])); err != nil {
			return err
		}
	}
	r.warnOf(overwritten, "the backup's values come last, so they replace newer ones with the same keys in the compacted %s")
	return nil
}

// readConfigs returns the configurations of some topics. They have an error only if the cluster can't describe any.
func (r *replay) readConfigs(ctx context.Context, names []string) (map[string]cluster.TopicConfig, error) {
	configs := map[string]cluster.TopicConfig{}
	return configs, r.withMetadata(ctx, func(_ cluster.Metadata, b cluster.Broker) (failed error) {
		err := r.Cluster.TopicConfigsOf(ctx, b, names, func(name string, c cluster.TopicConfig) {
			if configs[name] = (cluster.TopicConfig{Own: c.Own, Inherited: c.Inherited, Err: c.Err}); !errors.Is(c.Err, cluster.ErrUnsupported) {
				failed = cmp.Or(failed, c.Err)
			}
		})
		return cmp.Or(err, failed)
	})
}

// ownSettings returns those settings of the backup that the topics get. A topic keeps what was set for it in the cluster. If
// it has records, it gets no others either: they might delete these.
func (r *replay) ownSettings(ctx context.Context, topics []*topic, current map[string]cluster.TopicConfig) (map[*topic]config, error) {
	added, notes := map[*topic]config{}, map[string][]string{}
	note := func(t *topic, text string) { notes[text] = append(notes[text], t.Name) }
	for _, t := range topics {
		added[t] = config{}
		for key, value := range t.source.Config {
			if old, set := current[t.Name].Own[key]; !set && !t.Append {
				added[t][key] = value
			} else if cmp.Or(old, current[t.Name].Inherited[key]) != value {
				note(t, "the topic exists, and doesn't get the backup's "+key)
			}
		}
		if !t.Append && config(current[t.Name].Inherited).compacts() && added[t].with(current[t.Name].Own)[policyKey] == "" {
			added[t][policyKey] = "delete" // as in the backup
		}
		if t.Replicas > 0 && added[t].number(minInSyncKey, 0) > int64(t.Replicas) {
			added[t][minInSyncKey] = strconv.Itoa(int(t.Replicas))
			note(t, fmt.Sprintf("lowering %s to the replication factor, %d", minInSyncKey, t.Replicas))
		}
	}
	err := r.dropRefused(ctx, topics, added, func(t *topic, key string, reason error) {
		note(t, fmt.Sprintf("leaving out %s=%s, which the cluster refuses: %v", key, t.source.Config[key], reason))
	})
	for _, text := range slices.Sorted(maps.Keys(notes)) {
		r.Warn(usertext.Summary(notes[text]) + ": " + text)
	}
	return added, err
}

// holdingSettings returns the settings with which the topics take all records, and keep them as they are. It leaves out
// those that the cluster refuses: check tells whether that matters.
func (r *replay) holdingSettings(ctx context.Context, topics []*topic, effective map[*topic]config) (map[*topic]config, error) {
	held, older := map[*topic]config{}, map[*topic]config{}
	for _, t := range topics {
		held[t] = config{
			policyKey: "delete", retentionTimeKey: "-1", retentionSizeKey: "-1", timestampTypeKey: "CreateTime", beforeKey: anyTime, afterKey: anyTime,
		}
		if largest := int64(t.totals.Largest); largest > effective[t].number(maxBatchKey, defaultMaxBatch) {
			held[t][maxBatchKey] = fmt.Sprint(min(largest+largest/8, math.MaxInt32)) // a batch that is compressed again may grow
		}
	}
	var retained []string
	err := r.dropRefused(ctx, topics, held, func(t *topic, key string, _ error) {
		switch key {
		case beforeKey:
			older[t] = config{differenceKey: anyTime}
		case retentionTimeKey, retentionSizeKey:
			if retained = append(retained, t.Name); t.Append && !effective[t].deletes() {
				delete(held[t], policyKey) // retention would delete the records that the topic has
			}
		}
	})
	if err == nil {
		err = r.dropRefused(ctx, slices.Collect(maps.Keys(older)), older, func(*topic, string, error) {})
	}
	for t, c := range older {
		held[t] = held[t].with(c)
	}
	r.warnOf(retained, "the cluster doesn't let retention be turned off for %s")
	return held, err
}

// check returns an error if the topic would change or delete restored records with a configuration.
func (t *topic) check(c config) error {
	const margin = time.Hour // for the restore itself
	age, size := c.number(retentionTimeKey, -1), c.number(retentionSizeKey, -1)
	switch {
	case t.totals.Records == 0:
	case c.compacts():
		return fmt.Errorf("topic %s keeps %s=%s, so its records can't be verified: restore into a new topic with --rename", t.Name, policyKey, c[policyKey])
	case c[timestampTypeKey] == "LogAppendTime":
		return fmt.Errorf("topic %s keeps %s=LogAppendTime, which would replace the timestamps: allow CreateTime in the cluster", t.Name, timestampTypeKey)
	case age >= 0 && t.totals.Oldest >= 0 && time.Now().Add(margin).UnixMilli()-t.totals.Oldest > age:
		return fmt.Errorf("topic %s keeps %s=%d, which would delete its records from %s: create it with a longer retention, or leave them out with --since",
			t.Name, retentionTimeKey, age, time.UnixMilli(t.totals.Oldest).Format(time.RFC3339))
	case size >= 0 && slices.ContainsFunc(t.parts, func(p *partition) bool { return p.source.Bytes > size }):
		return fmt.Errorf("topic %s keeps %s=%d, which would delete records: create it with a higher limit, or leave some out with --since", t.Name, retentionSizeKey, size)
	}
	return nil
}
