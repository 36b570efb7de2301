//nolint:revive // package source documents these methods
package replicas

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// own is the source.StoredWriter. Its store reports each change of a topic, so its catalog is never outdated, and only
// that topic is listed again.
type own struct {
	*logstore.Store
	set *Set
	// closers has the functions of BeforeClose.
	closers []func()

	// current is nil after a change. last is the catalog before it.
	current atomic.Pointer[source.Catalog]
	listing sync.Mutex
	last    *source.Catalog

	mu      sync.Mutex // held only briefly, because the store calls with its lock held
	changed map[string]bool
}

func newOwn(s *Set) *own {
	o := &own{Store: s.stores[0], set: s, changed: map[string]bool{}}
	o.last = &source.Catalog{ByName: map[string]*source.StoredTopic{}, ByID: map[[16]byte]*source.StoredTopic{}}
	o.OnTopicChange(o.noteChange)
	for _, t := range o.Topics() {
		o.noteChange(t.Name)
	}
	return o
}

func (s *Set) Writer() source.StoredWriter {
	if s.own == nil {
		return nil
	}
	return s.own
}

func (o *own) Opened() (*logstore.Store, disk.FS) { return o.Store, o.set.disk }

func (o *own) BeforeClose(f func()) { o.closers = append(o.closers, f) }

func (o *own) noteChange(topic string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.changed[topic] = true
	o.current.Store(nil)
}

func (o *own) catalog() *source.Catalog {
	if c := o.current.Load(); c != nil {
		return c
	}
	o.listing.Lock()
	defer o.listing.Unlock()
	o.mu.Lock()
	changed := o.changed
	o.changed = map[string]bool{}
	o.mu.Unlock()
	if len(changed) > 0 {
		c := &source.Catalog{Topics: slices.Clone(o.last.Topics), ByName: maps.Clone(o.last.ByName), ByID: maps.Clone(o.last.ByID)}
		for _, name := range slices.Sorted(maps.Keys(changed)) {
			o.update(c, name)
		}
		o.last = c
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.changed) == 0 {
		o.current.Store(o.last)
	}
	return o.last
}

// update lists a topic again. Logs that it still has stay the same, because each knows what was verified.
func (o *own) update(c *source.Catalog, name string) {
	var before []source.StoredLog
	i, listed := slices.BinarySearchFunc(c.Topics, name, func(t *source.StoredTopic, name string) int { return strings.Compare(t.Name, name) })
	if listed {
		before = c.Topics[i].Logs
		delete(c.ByName, name)
		delete(c.ByID, c.Topics[i].ID)
		c.Topics = slices.Delete(c.Topics, i, i+1)
	}
	described, err := o.Topic(name)
	if err != nil || name == layout.MetadataTopic { // a store that was adopted has an outdated metadata log
		return
	}
	t := &source.StoredTopic{Name: name, ID: layout.ParseUUID(described.ID)}
	if t.ID == [16]byte{} || c.ByID[t.ID] != nil { // somebody may have copied a partition to another name
		t.ID = derivedID(name)
	}
	for number := range len(described.Partitions) {
		p, err := o.FindPartition(naming.TopicPartition{Topic: name, Partition: int32(number)})
		if err != nil {
			break // it has just been deleted
		}
		if number < len(before) && before[number].(*Log).files() == p.Log {
			t.Logs = append(t.Logs, before[number])
			continue
		}
		l := &Log{set: o.set}
		l.setReplicas([]*logstore.Partition{p})
		t.Logs = append(t.Logs, l)
	}
	if len(t.Logs) > 0 {
		c.Topics, c.ByName[name], c.ByID[t.ID] = slices.Insert(c.Topics, i, t), t, t
	}
}
