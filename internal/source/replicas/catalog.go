//nolint:revive // package source documents these methods
package replicas

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// catalog has the topics, and what is needed to find them again.
type catalog struct {
	current atomic.Pointer[listing]
	cluster metalog.TopicConfigs
	look    look

	mu sync.Mutex // held during a listing
	// logs is kept between listings, because each knows what was verified.
	logs map[logKey]*Log
}

type logKey struct {
	topicID   [16]byte
	partition int32
}

type listing struct {
	source.Catalog
	topics map[string]*inventory.Topic
	begun  time.Time
}

func (s *Set) Catalog(fresh bool) *source.Catalog {
	if s.own != nil {
		return s.own.catalog()
	}
	if s.patience == nil {
		return s.listed(fresh)
	}
	if fresh || time.Since(s.catalog.current.Load().begun) >= listingLife {
		s.patience.await(&s.catalog.look, func() { s.listed(true) })
	}
	return &s.catalog.current.Load().Catalog
}

// listingLife is the age up to which a listing counts as current.
const listingLife = time.Second

// listed returns a current listing, or a new one if fresh is set.
func (s *Set) listed(fresh bool) *source.Catalog {
	c, now := &s.catalog, time.Now()
	last := c.current.Load()
	switch {
	case fresh:
		c.mu.Lock()
	case now.Sub(last.begun) < listingLife || !c.mu.TryLock():
		return &last.Catalog
	}
	defer c.mu.Unlock()
	if last = c.current.Load(); last == nil || last.begun.Before(now) { // callers that have waited share a listing
		last = s.list()
		c.current.Store(last)
	}
	return &last.Catalog
}

// list finds the topics. The caller must hold the catalog's lock.
func (s *Set) list() *listing {
	l := &listing{begun: time.Now()}
	contents, parts := s.findReplicas()
	logs := make(map[logKey]*Log, len(s.catalog.logs))
	logOf := func(key logKey, replicas []*partition.Log) *Log {
		log := s.catalog.logs[key]
		if log == nil {
			log = &Log{set: s}
		}
		copies := make([]*logstore.Partition, len(replicas))
		for i, replica := range replicas {
			copies[i] = parts[replica]
		}
		log.setReplicas(copies)
		logs[key] = log
		return log
	}
	if replicas := metadataReplicas(contents.Replicas); len(replicas) > 0 {
		contents.Cluster = s.readCluster(logOf(logKey{}, replicas))
	}
	l.topics = inventory.Take(contents).Topics
	l.ByName = make(map[string]*source.StoredTopic, len(l.topics))
	l.ByID = make(map[[16]byte]*source.StoredTopic, len(l.topics))
	for _, name := range slices.Sorted(maps.Keys(l.topics)) {
		found := l.topics[name]
		s.reportLeftOut(found)
		if found.Partitions == 0 {
			continue
		}
		t := &source.StoredTopic{Name: name, ID: layout.ParseUUID(cmp.Or(found.LogID, found.ID)), Logs: make([]source.StoredLog, found.Partitions)}
		if t.ID == [16]byte{} || l.ByID[t.ID] != nil { // somebody may have copied a partition to another name
			t.ID = derivedID(name)
		}
		for number, replicas := range found.Logs {
			if number < found.Partitions {
				t.Logs[number] = logOf(logKey{t.ID, number}, replicas)
			}
		}
		l.Topics = append(l.Topics, t)
		l.ByName[name] = t
		l.ByID[t.ID] = t
	}
	s.catalog.logs = logs
	return l
}

// findReplicas returns what the stores have, and the partition of each log.
func (s *Set) findReplicas() (inventory.Contents, map[*partition.Log]*logstore.Partition) {
	contents := inventory.Contents{Recorded: map[string]layout.Topic{}}
	parts := map[*partition.Log]*logstore.Partition{}
	for _, store := range s.stores {
		topics := map[string]logstore.Topic{}
		for _, t := range store.Topics() {
			topics[t.Name] = t
		}
		for _, p := range store.Partitions() {
			t, listed := topics[p.TopicPartition().Topic]
			if !listed {
				continue // it has just appeared
			}
			log := p.Log
			parts[log] = p
			contents.Replicas = append(contents.Replicas, inventory.Replica{Log: log, TopicID: t.ID})
			if log.Dir.Marked() && len(contents.Recorded[t.Name].Config) == 0 {
				contents.Recorded[t.Name] = layout.Topic{Config: t.Config}
			}
		}
	}
	return contents, parts
}

func metadataReplicas(all []inventory.Replica) (logs []*partition.Log) {
	for _, r := range all {
		if inventory.IsCurrentMetadata(r.Log) {
			logs = append(logs, r.Log)
		}
	}
	return logs
}

// reportLeftOut logs which directories with the name of a topic are not served.
func (s *Set) reportLeftOut(t *inventory.Topic) {
	if t.HasNamesakes {
		s.conditions.Report(s.log, slog.LevelWarn, "the disks have several topics named "+t.Name, fmt.Errorf("only the one with the ID %s is served", t.LogID))
	}
	for _, number := range t.Strays {
		s.conditions.Report(s.log, slog.LevelWarn, fmt.Sprintf("%s-%d is not served", t.Name, number), errFarBeyond)
	}
}

var errFarBeyond = errors.New("its number is far above those of the topic's other partitions")

// readCluster returns the topics in the best replica of the metadata log, or nil.
func (s *Set) readCluster(metadata *Log) *metalog.Image {
	at, err := metadata.refresh(0)
	if err != nil {
		s.reportMetadata(err)
		return nil
	}
	cluster, err := s.catalog.cluster.Image(at.log)
	s.reportMetadata(err)
	return cluster
}

func (s *Set) reportMetadata(err error) {
	s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata can't be read, so topics may lack partitions and settings", err)
}

func (s *Set) Properties() config.Server { return s.stores[0].TopicDefaults() }

func (s *Set) TopicConfig(t *source.StoredTopic) map[string]config.Value {
	own := s.ownConfig(t)
	all := config.Effective(s.stores[0].TopicDefaults(), own)
	for key, value := range own { // a broker has keys that klogfs doesn't know
		all[key] = config.Value{Value: value, Source: config.SourceTopic}
	}
	return all
}

// ownConfig returns the keys that were set for a topic.
func (s *Set) ownConfig(t *source.StoredTopic) map[string]string {
	if s.own != nil {
		own, _ := s.own.TopicConfig(t.Name) // a topic that has just been deleted has none
		return own
	}
	if found := s.catalog.current.Load().topics[t.Name]; found != nil {
		return found.Config
	}
	return nil
}
