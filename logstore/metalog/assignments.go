package metalog

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// CatchUpTime is how long a broker may take to create or delete directories after its metadata log has told it to.
const CatchUpTime = 20 * time.Second

// Assignments tells which partitions a cluster has, according to a metadata log. It begins at the newest snapshot, because the
// log before that can be a week long. It is not safe for concurrent use.
type Assignments struct {
	log *partition.Log
	// next is the offset of the next record to read, or −1. shortened is TimesShortened of the log when it was read.
	next, shortened int64
	byName          map[string]*Assignment
	byID            map[[16]byte]*Assignment
	// skipped is the first reason why records are missing.
	skipped error
}

// Assignment describes a topic. Partitions is 0 if the topic was deleted.
type Assignment struct {
	id         [16]byte
	Partitions int32
	// Adding has the brokers that are still copying a partition, because it is being moved to them.
	Adding map[int32][]int32
	// created has the partitions that were recent when they were read. removed is a timestamp.
	created map[int32]creation
	removed int64
}

type creation struct {
	timestamp int64
	replicas  []int32
}

// ID returns the topic ID.
func (a *Assignment) ID() string { return layout.FormatUUID(a.id) }

// NewReplicas returns the brokers that may not have created the directory of a partition yet.
func (a *Assignment) NewReplicas(number int32, now int64) []int32 {
	if c := a.created[number]; isRecent(c.timestamp, now) {
		return c.replicas
	}
	return nil
}

// IsJustRemoved reports whether brokers may still be deleting the topic's directories.
func (a *Assignment) IsJustRemoved(now int64) bool { return isRecent(a.removed, now) }

// isRecent allows for a controller whose clock is ahead.
func isRecent(timestamp, now int64) bool {
	return timestamp > now-CatchUpTime.Milliseconds() && timestamp < now+CatchUpTime.Milliseconds()
}

// NewAssignments returns the assignments of a log. It reads nothing yet.
func NewAssignments(log *partition.Log) *Assignments { return &Assignments{log: log, next: -1} }

// Topic returns the last topic with a name, or nil. The next Refresh changes it.
func (a *Assignments) Topic(name string) *Assignment { return a.byName[name] }

// Names returns the names of the topics that exist, in any order.
func (a *Assignments) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for name, t := range a.byName {
			if t.Partitions > 0 && !yield(name) {
				return
			}
		}
	}
}

// Refresh reads new records. After an error, the assignments are those of the records that could be read.
func (a *Assignments) Refresh() error {
	if err := a.log.Refresh(); err != nil {
		return err
	}
	if a.next < a.log.LogStartOffset() || a.shortened != a.log.TimesShortened() {
		a.restart()
	}
	now := a.log.Shared.Now()
	records := partition.Cursor{Log: a.log, Offset: a.next, End: a.log.EndOffset(), Damaged: a.skip}
	defer records.Close()
	apply := func(r *batch.Record) { a.apply(r, isRecent(r.Timestamp, now)) }
	for records.Next(apply) {
	}
	a.next = records.Offset
	return cmp.Or(records.Err, a.skipped)
}

// restart forgets all topics, and reads the newest snapshot.
func (a *Assignments) restart() {
	*a = Assignments{
		log: a.log, next: a.log.LogStartOffset(), shortened: a.log.TimesShortened(),
		byName: map[string]*Assignment{}, byID: map[[16]byte]*Assignment{},
	}
	name, end, err := newestSnapshot(a.log)
	if err == nil && name != "" {
		err = applySnapshot(a.log, name, func(r *batch.Record) { a.apply(r, false) })
	}
	switch {
	case err == nil && name != "" && end >= a.next:
		a.next = end
	case a.next > 0: // otherwise the log has all records
		a.skip(cmp.Or(err, errNoSnapshot(a.log)))
	}
}

func (a *Assignments) apply(r *batch.Record, isNew bool) {
	change, err := coordinator.ParseTopicChange(r.Value)
	if err != nil {
		a.skip(fmt.Errorf("offset %d of %s: %w", r.Offset, a.log.Name(), err))
	}
	if change.Kind == coordinator.TopicCreated && layout.ValidateNewTopic(change.Name) == nil {
		t := &Assignment{id: change.TopicID}
		a.byName[change.Name] = t
		a.byID[t.id] = t
	}
	t := a.byID[change.TopicID]
	switch {
	case t == nil || change.Kind == 0:
	case change.Kind == coordinator.TopicRemoved:
		*t = Assignment{id: t.id, removed: r.Timestamp}
		delete(a.byID, t.id)
	case change.Kind == coordinator.PartitionCreated:
		t.Partitions = max(t.Partitions, change.Partition+1)
		if isNew {
			t.created = with(t.created, change.Partition, creation{r.Timestamp, change.Replicas})
		}
		t.setAdding(change.Partition, change.Adding)
	case change.Adding != nil:
		t.setAdding(change.Partition, change.Adding)
	}
}

func (a *Assignment) setAdding(number int32, brokers []int32) {
	if len(brokers) == 0 {
		delete(a.Adding, number)
	} else {
		a.Adding = with(a.Adding, number, brokers)
	}
}

// with adds an element to a map that may be nil. Those of most topics stay so.
func with[V any](m map[int32]V, number int32, v V) map[int32]V {
	if m == nil {
		m = map[int32]V{}
	}
	m[number] = v
	return m
}

func (a *Assignments) skip(reason error) { a.skipped = cmp.Or(a.skipped, reason) }
