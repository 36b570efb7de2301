package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/kafka/cluster"
)

// dropRefused removes from the configurations of some topics the keys that the cluster refuses, and calls dropped for each.
func (r *replay) dropRefused(ctx context.Context, topics []*topic, configs map[*topic]topicConfig, dropped func(t *topic, key string, reason error)) error {
	for len(topics) > 0 {
		refused, err := r.tryAlike(ctx, topics, configs)
		topics = filter(topics, func(t *topic) bool { return refused[t] != nil })
		if err != nil || len(topics) == 0 {
			return err
		}
		// A refusal doesn't name its key. So this finds the keys of one topic, and assumes that others have the same.
		first, accepted := topics[0], topicConfig{}
		all := maps.Clone(configs[first])
		for _, key := range slices.Sorted(maps.Keys(all)) {
			accepted[key] = all[key]
			refused, err := r.try(ctx, topics[:1], map[*topic]topicConfig{first: accepted})
			if err != nil {
				return err
			}
			if refused[first] == nil {
				continue
			}
			delete(accepted, key)
			for _, t := range topics {
				if value, ok := configs[t][key]; ok && value == all[key] && t.Create == first.Create {
					delete(configs[t], key)
					dropped(t, key, refused[first])
				}
			}
		}
		topics = topics[1:]
	}
	return nil
}

// tryAlike is like try. Of the new topics with the same settings, it asks for one, because each counts toward the controller's quota.
func (r *replay) tryAlike(ctx context.Context, topics []*topic, configs map[*topic]topicConfig) (map[*topic]error, error) {
	var asked []*topic
	alike := map[string][]*topic{}
	for _, t := range topics {
		kind := t.Name
		if t.Create {
			kind = fmt.Sprintf("%d %q", t.Replicas, configs[t])
		}
		if alike[kind] == nil && len(configs[t]) > 0 {
			asked = append(asked, t)
		}
		alike[kind] = append(alike[kind], t)
	}
	refused, err := r.try(ctx, asked, configs)
	for _, same := range alike {
		for _, t := range same {
			refused[t] = refused[same[0]]
		}
	}
	return refused, err
}

// try returns the topics that the cluster refuses to create or to change with their configurations, and the reasons. It
// changes nothing.
func (r *replay) try(ctx context.Context, topics []*topic, configs map[*topic]topicConfig) (refused map[*topic]error, _ error) {
	refused = map[*topic]error{}
	return refused, r.inChunks(ctx, topics, func(chunk []*topic, _ cluster.Metadata, b cluster.Broker) error {
		failed, err := r.configure(ctx, b, chunk, func(t *topic) topicConfig { return configs[t] }, true)
		for t, reason := range failed {
			if errors.Is(reason, cluster.ErrTopicExists) {
				return refuseTaken(t.Name)
			}
			if !isRefusal(reason) {
				return fmt.Errorf("topic %s: %w", t.Name, reason)
			}
			refused[t] = reason
		}
		return err
	})
}

// isRefusal reports whether the error of a topic is about its settings.
func isRefusal(err error) bool {
	return err != nil && !cluster.IsTemporary(err) && !errors.Is(err, cluster.ErrDenied) && !errors.Is(err, cluster.ErrTopicExists)
}

// inChunks is like withMetadata, for each part of some topics that is small enough for one request to a controller.
func (r *replay) inChunks(ctx context.Context, topics []*topic, attempt func([]*topic, cluster.Metadata, cluster.Broker) error) error {
	const most, perTopic = 5000, 20 // partitions and settings
	for len(topics) > 0 {
		n := 1
		for size := len(topics[0].parts); n < len(topics) && size+len(topics[n].parts)+n*perTopic < most; n++ {
			size += len(topics[n].parts)
		}
		if err := r.withMetadata(ctx, func(m cluster.Metadata, b cluster.Broker) error { return attempt(topics[:n], m, b) }); err != nil {
			return err
		}
		topics = topics[n:]
	}
	return nil
}

// configure creates topics with a configuration, or adds it to them. It returns the errors of those that have failed.
func (r *replay) configure(
	ctx context.Context, b cluster.Broker, topics []*topic, configOf func(*topic) topicConfig, onlyCheck bool,
) (map[*topic]error, error) {
	var created []cluster.NewTopic
	changed := map[string]map[string]*string{}
	for _, t := range topics {
		c := configOf(t)
		partitions := len(t.parts)
		if onlyCheck {
			partitions = t.askedPartitions
		}
		if t.Create {
			created = append(created, cluster.NewTopic{Name: t.Name, Partitions: int32(partitions), Replicas: t.Replicas, Config: c})
		} else if len(c) > 0 {
			changed[t.Name] = map[string]*string{}
			for key, value := range c {
				changed[t.Name][key] = &value
			}
		}
	}
	var notCreated, notChanged map[string]error
	var err error
	if len(created) > 0 {
		notCreated, err = r.Cluster.CreateTopics(ctx, b, created, onlyCheck)
	}
	if len(changed) > 0 && err == nil {
		notChanged, err = r.Cluster.AlterTopicConfigs(ctx, b, changed, onlyCheck)
	}
	failed := map[*topic]error{}
	for _, t := range topics {
		if reason := cmp.Or(notCreated[t.Name], notChanged[t.Name]); reason != nil {
			failed[t] = reason
		}
	}
	return failed, err
}
