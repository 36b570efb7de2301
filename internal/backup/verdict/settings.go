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

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/logstore/inventory"
	"klogfs/logstore/config"
)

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
			compacted[name] = isCompacted(theirs.Own) || isCompacted(c.backup.topics[name].Config) ||
				theirs.Own["cleanup.policy"] == "" && isCompacted(theirs.Inherited)
			c.compareSettingsOf(name, theirs)
		}
	}
	return compacted
}

func isCompacted(settings map[string]string) bool {
	return strings.Contains(settings["cleanup.policy"], "compact")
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
	own := c.backup.settings(name)
	wanted := map[string]string{}
	if c.backup.mirror != nil { // it also saves what the topic gets from its brokers
		wanted = config.FromCluster(theirs.Own, theirs.Inherited)
	}
	maps.Copy(wanted, theirs.Own)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(own)), maps.Keys(wanted))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		value, isSet := own[key]
		effective := cmp.Or(wanted[key], theirs.Inherited[key])
		if isThrottle(key) || canonical(value) == canonical(effective) {
			continue
		}
		c.differs("topic "+name, key+"="+value, "%s is %s in the backup, but %s in the cluster", key, valueText(value, isSet), valueText(effective, effective != ""))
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

// settings returns the settings that a restore would give a topic.
func (b *backup) settings(name string) map[string]string {
	t := b.topics[name]
	if t.Origin == inventory.FromLogs {
		return nil // they are guesses
	}
	settings := maps.Clone(t.Config)
	if b.mirror != nil && b.mirror.description.Topics[name].ID == t.ID {
		maps.Copy(settings, b.mirror.description.Topics[name].Config)
	}
	return settings
}

// doesWithoutSettings reports whether the backup isn't meant to have the settings of a topic.
func (b *backup) doesWithoutSettings(name string) bool {
	if b.kind == SetAside {
		return true // it has those of an earlier time
	}
	if b.mirror == nil {
		return false
	}
	s := b.mirror.status
	return s != nil && s.AllowsMissingSettings && (s.UnsavedSettings[name] != "" || isInternal(name))
}
