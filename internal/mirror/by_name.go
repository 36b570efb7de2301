package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// madeUp begins the IDs that a mirror gives to topics that have none.
const madeUp = "noTopcID"

// identified is a cluster in which each topic has an ID. A topic without one gets that of its copy, or a new one.
//
// Such a topic is fetched by name, and has no leader epochs. So a replica compares its last batch with the leader's
// before each append, and stops if they differ. A copy keeps its ID after the cluster has been upgraded: with the
// real one, it would look like that of a deleted topic.
type identified struct {
	Cluster
	store *logstore.Mirror
	log   *slog.Logger
	warn  sync.Once
}

// Metadata implements Cluster.
func (c *identified) Metadata(ctx context.Context) (cluster.Metadata, error) {
	m, err := c.Cluster.Metadata(ctx)
	c.identify(m.Topics)
	return m, err
}

// FindTopics implements Cluster.
func (c *identified) FindTopics(ctx context.Context, b cluster.Broker, names []string) (map[string]cluster.Topic, error) {
	topics, err := c.Cluster.FindTopics(ctx, b, names)
	c.identify(topics)
	return topics, err
}

func (c *identified) identify(topics map[string]cluster.Topic) {
	copied := c.store.TopicIDs()
	copied[layout.GroupsTopic] = cmp.Or(copied[layout.GroupsTopic], c.store.GroupsTopicID())
	for name, t := range topics {
		if id := copied[name]; t.Err != nil || t.ID != "" && (t.ID == id || !strings.HasPrefix(id, madeUp)) {
			continue
		}
		t.ID, t.Leaders = cmp.Or(copied[name], madeUp+layout.NewUUID()[len(madeUp):]), slices.Clone(t.Leaders)
		for i := range t.Leaders {
			t.Leaders[i].Epoch = noEpoch
		}
		topics[name] = t
		c.warn.Do(func() {
			c.log.Warn("copying without topic IDs: a partition stops if its last batch differs from the leader's. " +
				"If the leader has deleted or compacted that batch, the mirror can't notice that the topic was created again or has lost records. " +
				"Nor can it notice records that a leader withholds")
		})
	}
}

// noEpoch is the leader epoch of the partitions that are fetched by name.
const noEpoch = -1

// isByName reports whether the partition is fetched by name. The caller must hold mu.
func (r *replica) isByName() bool { return r.leaderEpoch == noEpoch }
