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
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// catalog has the topics, and what is needed to find them again.
type catalog struct {
	current atomic.Pointer[listing]
	// metadata is the cluster's metadata log, or nil if no directory has it.
	metadata atomic.Pointer[Log]
	cluster  metalog.TopicConfigs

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
	begun time.Time
}

func (s *Set) Catalog(fresh bool) *source.Catalog {
	if s.own != nil {
		return s.own.catalog()
	}
	const maxAge = time.Second
	c, now := &s.catalog, time.Now()
	last := c.current.Load()
	switch {
	case fresh:
		c.mu.Lock()
	case now.Sub(last.begun) < maxAge || !c.mu.TryLock():
		return &last.Catalog
	}
	defer c.mu.Unlock()
	if last = c.current.Load(); last == nil || last.begun.Before(now) { // callers that have waited share a listing
		last = &listing{begun: time.Now()}
		last.Catalog = s.list()
		c.current.Store(last)
	}
	return &last.Catalog
}

// found has the replicas of a topic's partitions on all disks.
type found map[int32][]*logstore.Partition

// list finds the topics. The caller must hold the catalog's lock.
func (s *Set) list() source.Catalog {
	onDisk, logs := s.findReplicas(), make(map[logKey]*Log, len(s.catalog.logs))
	logOf := func(key logKey, replicas []*logstore.Partition) *Log {
		l := s.catalog.logs[key]
		if l == nil {
			l = &Log{set: s}
		}
		l.setReplicas(replicas)
		logs[key] = l
		return l
	}
	var metadata *Log
	if replicas := onDisk[layout.MetadataTopic].merged()[0]; len(replicas) > 0 {
		metadata = logOf(logKey{}, replicas)
	}
	s.catalog.metadata.Store(metadata)
	delete(onDisk, layout.MetadataTopic)
	known := s.clusterTopics()
	for name := range known {
		if onDisk[name] == nil {
			onDisk[name] = nil // all its partitions are on other disks
		}
	}
	c := source.Catalog{ByName: make(map[string]*source.StoredTopic, len(onDisk)), ByID: make(map[[16]byte]*source.StoredTopic, len(onDisk))}
	for _, name := range slices.Sorted(maps.Keys(onDisk)) {
		id, parts := s.chooseTopic(name, onDisk[name], known[name].id)
		t := &source.StoredTopic{Name: name, ID: layout.ParseUUID(cmp.Or(id, known[name].id))}
		if t.ID == [16]byte{} || c.ByID[t.ID] != nil { // somebody may have copied a partition to another name
			t.ID = derivedID(name)
		}
		t.Logs = make([]source.StoredLog, s.countPartitions(name, parts, known[name].partitions))
		for number, replicas := range parts {
			if int(number) < len(t.Logs) {
				t.Logs[number] = logOf(logKey{t.ID, number}, replicas)
			}
		}
		if len(t.Logs) > 0 {
			c.Topics, c.ByName[name], c.ByID[t.ID] = append(c.Topics, t), t, t
		}
	}
	s.catalog.logs = logs
	return c
}

// namesakes has the topics with one name, by ID. A broker that was down may still have a topic that was deleted and
// created again. The ID is empty if a disk doesn't tell it.
type namesakes map[string]found

func (n namesakes) merged() found {
	all := found{}
	for _, id := range slices.Sorted(maps.Keys(n)) {
		for number, replicas := range n[id] {
			all[number] = append(all[number], replicas...)
		}
	}
	return all
}

func (s *Set) findReplicas() map[string]namesakes {
	topics := map[string]namesakes{}
	for _, store := range s.stores {
		ids := map[string]string{}
		for _, t := range store.Topics() {
			ids[t.Name] = t.ID
		}
		for _, p := range store.Partitions() {
			tp := p.TopicPartition()
			id, listed := ids[tp.Topic]
			if !listed {
				continue // it has just appeared
			}
			if topics[tp.Topic] == nil {
				topics[tp.Topic] = namesakes{}
			}
			if topics[tp.Topic][id] == nil {
				topics[tp.Topic][id] = found{}
			}
			topics[tp.Topic][id][tp.Partition] = append(topics[tp.Topic][id][tp.Partition], p)
		}
	}
	return topics
}

// chooseTopic returns the topic that has the current ID according to the metadata log, or else the one that was written last.
func (s *Set) chooseTopic(name string, all namesakes, current string) (string, found) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(id string) bool { return id == "" })
	if len(ids) < 2 {
		return cmp.Or(ids...), all.merged()
	}
	if !slices.Contains(ids, current) {
		current = slices.MaxFunc(ids, func(a, b string) int { return all[a].lastWrite().Compare(all[b].lastWrite()) })
	}
	s.conditions.Report(s.log, slog.LevelWarn, "the disks have several topics named "+name, fmt.Errorf("only the one with the ID %s is served", current))
	return current, all[current]
}

func (f found) lastWrite() (last time.Time) {
	for _, replicas := range f {
		for _, p := range replicas {
			if t := p.ModTime(); t.After(last) {
				last = t
			}
		}
	}
	return last
}

// countPartitions returns the number of a topic's partitions, which is at least what the metadata log says.
func (s *Set) countPartitions(name string, parts found, count int32) int32 {
	// Otherwise a stray directory, such as orders-20261217, would add millions of partitions.
	const mostMissing = 10_000
	most := max(count, int32(len(parts))) + mostMissing
	for number := range parts {
		if number < most {
			count = max(count, number+1)
			continue
		}
		s.conditions.Report(s.log, slog.LevelWarn, fmt.Sprintf("%s-%d is not served", name, number), errFarBeyond)
	}
	return count
}

var errFarBeyond = errors.New("its number is far above those of the topic's other partitions")

type clusterTopic struct {
	id         string
	partitions int32
}

// clusterTopics returns the topics in the metadata log, by name.
func (s *Set) clusterTopics() map[string]clusterTopic {
	log := s.metadataLog()
	if log == nil {
		return nil
	}
	byID, err := s.catalog.cluster.Topics(log)
	s.reportMetadata(err)
	topics := make(map[string]clusterTopic, len(byID))
	for id, t := range byID {
		if layout.ValidateNewTopic(t.Name) == nil {
			topics[t.Name] = clusterTopic{id, t.Partitions}
		}
	}
	return topics
}

// metadataLog returns the best replica of the metadata log, or nil. A store that was adopted has an outdated one.
func (s *Set) metadataLog() *partition.Log {
	l := s.catalog.metadata.Load()
	if l == nil {
		return nil
	}
	at, err := l.refresh(0)
	if s.reportMetadata(err); err != nil || at.log.Dir.Marked() {
		return nil
	}
	return at.log
}

func (s *Set) reportMetadata(err error) {
	s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata can't be read, so topics may lack partitions and settings", err)
}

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
	if log := s.metadataLog(); log != nil {
		own, err := s.catalog.cluster.Get(log, t.Name)
		if s.reportMetadata(err); err == nil {
			return own
		}
	}
	for _, store := range s.stores {
		if own, err := store.TopicConfig(t.Name); err == nil && len(own) > 0 {
			return own
		}
	}
	// A copy of the topic needs this key, or retention would delete its oldest keys.
	if t.Name == layout.GroupsTopic || t.Name == layout.TransactionsTopic || slices.ContainsFunc(t.Logs, wasCleaned) {
		return map[string]string{"cleanup.policy": "compact"}
	}
	return nil
}

func wasCleaned(log source.StoredLog) bool {
	l, ok := log.(*Log)
	return ok && !l.files().Dir.Marked() && l.files().EverCleaned()
}
