package mirror

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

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

// TakeListing implements Cluster.
func (c *identified) TakeListing() *cluster.Listing {
	l := c.Cluster.TakeListing()
	if l != nil {
		c.identify(l.Topics)
	}
	return l
}

// FindTopics implements Cluster.
func (c *identified) FindTopics(ctx context.Context, b cluster.Broker, names []string) (map[string]cluster.Topic, error) {
	topics, err := c.Cluster.FindTopics(ctx, b, names)
	c.identify(topics)
	return topics, err
}

func (c *identified) identify(topics map[string]cluster.Topic) {
	copied := c.store.TopicIDs()
	if strings.HasPrefix(copied[naming.GroupsTopic], backup.PolledPrefix) { // which says nothing about the cluster's topic
		delete(copied, naming.GroupsTopic)
	}
	copied[naming.GroupsTopic] = cmp.Or(copied[naming.GroupsTopic], c.store.GroupsTopicID())
	for name, t := range topics {
		if id := copied[name]; t.Err != nil || t.ID != "" && (t.ID == id || !backup.IsMadeUp(id)) {
			continue
		}
		t.ID, t.Leaders = cmp.Or(copied[name], backup.MadeUpPrefix+layout.NewUUID()[len(backup.MadeUpPrefix):]), slices.Clone(t.Leaders)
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

// planComparison is called after an answer was followed. It reports whether that is known to be about the copy's log, and
// makes the next records or a higher log start wait for another comparison. The caller must hold mu.
func (r *replica) planComparison(a *cluster.Answer, from int64) (same bool) {
	switch same = r.comparison == compared || r.isEmpty() || r.skipped > 0; {
	case !same && a.LogStart > r.leaderStart.Load(), same && r.next() > from && r.next() < a.HighWatermark:
		r.comparison = comparing
	case same && r.next() >= a.HighWatermark:
		r.comparison = notCompared
	}
	r.verified = r.verified || same
	return same
}

// shorter returns the error for a leader whose log ends before the copy's. If it isn't just the high watermark that lags, the
// partition stops for good: that log will grow, and then delete the evidence. The caller must hold mu.
func (r *replica) shorter(certain bool) error {
	if certain {
		if err := layout.ReplaceFile(r.log.Env.Disk, r.log.Path(layout.OtherHistoryFile), nil); err != nil {
			return err
		}
		r.stopped = true
	}
	return fmt.Errorf("%w: it ends before offset %d", partition.ErrOtherHistory, r.next())
}

// isOwnConfig reports whether settings that were just read are known to be those of a copied topic. By name, they may be
// those of a new topic, and compact the old copy. So new settings count only after each partition has been compared again.
func (m *Mirror) isOwnConfig(name string, t topic, settings map[string]string) bool {
	if !isByName(t.Topic) {
		return true
	}
	before, known := m.seenConfigs.Swap(name, settings)
	own := known && t.replicas != nil && maps.Equal(before.(map[string]string), settings)
	changed := !own
	for _, r := range t.replicas {
		r.mu.Lock()
		if changed && r.fetcher != nil {
			r.forgetComparison()
			r.fetcher.notice(r)
		}
		own = own && r.verified
		r.mu.Unlock()
	}
	return own
}

func isByName(t cluster.Topic) bool {
	return !slices.ContainsFunc(t.Leaders, func(l cluster.Leader) bool { return l.Epoch != noEpoch }) && (len(t.Leaders) > 0 || backup.IsMadeUp(t.ID))
}
