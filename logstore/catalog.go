package logstore

import (
	"maps"
	"slices"

	"klogfs/internal/base/callback"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
)

// catalog finds the topics and partitions of a store by name. In a writable store, only a goroutine
// that holds Store.changing changes it.
type catalog struct {
	// mu is held only briefly: its holder never waits for the disk or for another lock.
	mu locks.RWMutex[locks.StoreMu]
	// topics has the topics' records as they are in the marker files.
	topics     map[string]layout.Topic
	partitions map[string]map[int32]*Partition
	// byCollisionKey has the names of the topics that have partitions, by layout.CollisionKey. Existing logs can
	// have names that collide.
	byCollisionKey map[string][]string
	byDir          map[*logdir.Dir]int  // the number of partitions in each log directory
	topicLogs      map[string]*TopicLog // created by Store.TopicLog
	// ignored has the entries of the log directories that aren't shown, with the reasons.
	ignored map[*logdir.Dir]map[string]string
	// markers has the topics in the marker file of each log directory that another process writes to. Unlike topics, it has
	// also those without a partition here. Nobody changes its elements.
	markers map[*logdir.Dir]map[string]layout.Topic
	// changed is the function of Store.OnTopicChange.
	changed func(topic string)
	// afterChange has the functions of Store.AfterTopicChange.
	afterChange callback.List
}

func newCatalog() *catalog {
	return &catalog{
		topics: map[string]layout.Topic{}, partitions: map[string]map[int32]*Partition{}, topicLogs: map[string]*TopicLog{},
		byCollisionKey: map[string][]string{}, byDir: map[*logdir.Dir]int{}, ignored: map[*logdir.Dir]map[string]string{}, changed: func(string) {},
		markers: map[*logdir.Dir]map[string]layout.Topic{},
	}
}

// topic returns the record of a topic, and whether it exists. A topic that is being created or deleted doesn't.
func (c *catalog) topic(name string) (layout.Topic, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	record, ok := c.topics[name]
	if !ok || record.Deleting || record.Creating > 0 && c.partitions[name] == nil {
		return layout.Topic{}, false
	}
	return record, true
}

// record is like topic, but also returns the record of a topic that is being deleted.
func (c *catalog) record(name string) (layout.Topic, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	record, ok := c.topics[name]
	return record, ok
}

// records returns a copy of all records.
func (c *catalog) records() map[string]layout.Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.topics)
}

// setMarker replaces the topics of a marker file.
func (c *catalog) setMarker(d *logdir.Dir, topics map[string]layout.Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.markers[d] = topics
}

// recordedNames returns the names in the marker files, in any order and with repetitions.
func (c *catalog) recordedNames() (names []string) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, topics := range c.markers {
		names = slices.AppendSeq(names, maps.Keys(topics))
	}
	return names
}

// leastRecord returns the ID and the partitions of a topic in the marker file that has the fewest. They differ during a change.
func (c *catalog) leastRecord(name string) (least layout.Topic, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, topics := range c.markers {
		record, has := topics[name]
		if record.Deleting {
			record.Partitions = 0
		}
		if has && (!ok || record.Partitions < least.Partitions) {
			least = layout.Topic{ID: record.ID, Partitions: record.Partitions}
			ok = true
		}
	}
	return least, ok
}

// names returns the names of the topics that have partitions, sorted.
func (c *catalog) names() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Sorted(maps.Keys(c.partitions))
}

// colliding returns a topic that has almost the same name, so that Kafka doesn't allow both. Usually there is none,
// and the result is empty.
func (c *catalog) colliding(name string) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if others := c.byCollisionKey[layout.CollisionKey(name)]; len(others) > 0 {
		return others[0]
	}
	return ""
}

// describe describes a topic. ok is false if it has no partitions.
func (c *catalog) describe(name string) (t Topic, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	record, parts := c.topics[name], c.partitions[name]
	t = Topic{Name: name, ID: record.ID, Partitions: slices.Sorted(maps.Keys(parts)), Config: maps.Clone(record.Config)}
	t.CleanupWaits = record.CleanupWaits
	return t, len(parts) > 0
}

// partition returns a partition, or nil.
func (c *catalog) partition(tp naming.TopicPartition) *Partition {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.partitions[tp.Topic][tp.Partition]
}

// partitionsOf returns the partitions of a topic, sorted by number.
func (c *catalog) partitionsOf(topic string) []*Partition {
	c.mu.RLock()
	defer c.mu.RUnlock()
	parts := make([]*Partition, 0, len(c.partitions[topic]))
	for _, number := range slices.Sorted(maps.Keys(c.partitions[topic])) {
		parts = append(parts, c.partitions[topic][number])
	}
	return parts
}

// count returns how many partitions a topic has.
func (c *catalog) count(topic string) int32 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return int32(len(c.partitions[topic]))
}

// all returns all partitions in any order.
func (c *catalog) all() []*Partition {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var all []*Partition
	for _, parts := range c.partitions {
		all = slices.AppendSeq(all, maps.Values(parts))
	}
	return all
}

// used returns how many partitions each log directory has.
func (c *catalog) used() map[*logdir.Dir]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.byDir)
}

// setRecord replaces the record of a topic.
func (c *catalog) setRecord(name string, record layout.Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics[name] = record
}

// deleteRecord removes the record of a topic.
func (c *catalog) deleteRecord(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.topics, name)
}

// forgetTopics removes the records of topics that have no partitions, and won't get any.
func (c *catalog) forgetTopics() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.topics, func(name string, t layout.Topic) bool { return c.partitions[name] == nil && t.Creating == 0 })
}

// add adds partitions that the catalog doesn't have.
func (c *catalog) add(parts ...*Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range parts {
		tp := p.TopicPartition()
		if c.partitions[tp.Topic] == nil {
			c.partitions[tp.Topic] = map[int32]*Partition{}
			key := layout.CollisionKey(tp.Topic)
			c.byCollisionKey[key] = append(c.byCollisionKey[key], tp.Topic)
		}
		c.partitions[tp.Topic][tp.Partition] = p
		c.byDir[p.Dir]++
		p.Dir.CountPartition(tp, 1)
		delete(c.ignored[p.Dir], tp.String())
		c.changed(tp.Topic)
	}
}

// remove removes partitions. It ignores those that the catalog doesn't have.
func (c *catalog) remove(parts ...*Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range parts {
		tp := p.TopicPartition()
		if c.partitions[tp.Topic][tp.Partition] != p {
			continue
		}
		delete(c.partitions[tp.Topic], tp.Partition)
		c.byDir[p.Dir]--
		p.Dir.CountPartition(tp, -1)
		c.changed(tp.Topic)
		if len(c.partitions[tp.Topic]) == 0 {
			delete(c.partitions, tp.Topic)
			delete(c.topicLogs, tp.Topic)
			c.removeCollisionKey(tp.Topic)
		}
	}
}

// removeCollisionKey removes a topic from byCollisionKey. The caller must hold mu.
func (c *catalog) removeCollisionKey(topic string) {
	key := layout.CollisionKey(topic)
	left := slices.DeleteFunc(c.byCollisionKey[key], func(name string) bool { return name == topic })
	if c.byCollisionKey[key] = left; len(left) == 0 {
		delete(c.byCollisionKey, key)
	}
}
