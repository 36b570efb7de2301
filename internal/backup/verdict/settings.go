package verdict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/config"
)

const policyKey = "cleanup.policy"

// compareTopicSettings compares the settings of the common topics, and returns which are compacted on either side.
func (c *comparison) compareTopicSettings(ctx context.Context) (compacted map[string]bool) {
	const atOnce = 500
	compacted = map[string]bool{}
	var silent error
	for names := range slices.Chunk(slices.Sorted(maps.Keys(c.common)), atOnce) {
		var configs map[string]cluster.TopicConfig
		if silent == nil {
			configs, silent = c.readConfigs(ctx, names)
		}
		for _, name := range names {
			theirs, ok := configs[name]
			if !ok {
				theirs.Err = cmp.Or(silent, errors.New("the cluster has sent none"))
			}
			theirPolicy := cmp.Or(theirs.Own[policyKey], theirs.Inherited[policyKey])
			wasCompacted := c.backup.contents.LateCompaction(name) != nil
			compacted[name] = wasCompacted || config.Compacts(theirPolicy) || config.Compacts(c.backup.topics[name].Config[policyKey])
			c.compareSettingsOf(name, theirs)
		}
	}
	return compacted
}

func (r *remote) readConfigs(ctx context.Context, names []string) (map[string]cluster.TopicConfig, error) {
	configs := map[string]cluster.TopicConfig{}
	err := r.retry(ctx, func(ctx context.Context) error {
		var temporary error
		err := r.TopicConfigs(ctx, names, func(name string, c cluster.TopicConfig) {
			configs[name] = c
			if c.Err != nil && cluster.IsTemporary(c.Err) && !errors.Is(c.Err, cluster.ErrUnknownTopic) {
				temporary = c.Err
			}
		})
		return cmp.Or(err, temporary)
	})
	return configs, err
}

func (c *comparison) compareSettingsOf(name string, theirs cluster.TopicConfig) {
	switch {
	case errors.Is(theirs.Err, cluster.ErrUnknownTopic): // it has just been deleted
		return
	case c.backup.doesWithoutSettings(name):
		return
	case theirs.Err != nil:
		c.notCompared("topic "+name, fmt.Errorf("its settings: %w", theirs.Err))
		return
	}
	own := c.backup.contents.Settings(c.backup.topics[name])
	wanted := map[string]string{}
	if c.backup.Mirror != nil { // it also saves what the topic gets from its brokers
		wanted = config.FromCluster(theirs.Own, theirs.Inherited)
	}
	maps.Copy(wanted, theirs.Own)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(own)), maps.Keys(wanted))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		value, isSet := own[key]
		effective := cmp.Or(wanted[key], theirs.Inherited[key])
		_, isWanted := wanted[key]
		lacksPolicy := key == policyKey && isWanted && !isSet // an empty policy is not the default one
		if isThrottle(key) || canonical(value) == canonical(effective) && !lacksPolicy {
			continue
		}
		c.differs("topic "+name, key+"="+value, "%s is %s in the backup, but %s in the cluster",
			key, valueText(value, isSet), valueText(effective, isWanted || effective != ""))
	}
}

// isThrottle reports whether a key is one that is set only while partitions are moved.
func isThrottle(key string) bool { return strings.HasSuffix(key, ".replication.throttled.replicas") }

// canonical returns the same for all spellings of a value: a metadata log has it as it was typed.
func canonical(value string) string {
	value = strings.ToLower(strings.ReplaceAll(value, " ", ""))
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	if f, err := strconv.ParseFloat(value, 64); err == nil {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return value
}

func valueText(value string, isSet bool) string {
	if !isSet {
		return "not set"
	}
	return cmp.Or(value, "empty")
}

// doesWithoutSettings reports whether the backup isn't meant to have the settings of a topic.
func (b *examined) doesWithoutSettings(name string) bool {
	if b.Kind == backup.KindSetAside {
		return true // it has those of an earlier time
	}
	if b.Mirror == nil {
		return false
	}
	s := b.Mirror.Status
	return s != nil && s.AllowsMissingSettings && (s.UnsavedSettings[name] != "" || coordinator.IsStateTopic(name))
}
