package logstore

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// A Holding is what the log directories have of a topic. A broker's disk, or some of a store's directories, may have only a part.
type Holding struct {
	Topic string
	// ID is the topic ID, or empty if it is unknown.
	ID string
	// Present has the partitions that are there, in order.
	Present []*Partition
	// Missing has the numbers of the other partitions that the directories show.
	Missing []int32
	// Copying has those of Present that are being moved to their broker, so that they may have only their first records.
	Copying []int32

	// isDescribed is set if a metadata log or a marker file has the number of partitions. Otherwise more may be missing.
	isDescribed bool
}

// KnownTopics returns the names of the topics that have partitions here, and of those that the directories only describe, sorted.
func (s *Store) KnownTopics() []string {
	s.refresh()
	names := s.catalog.names()
	if !s.Writable() {
		names = append(names, s.describedTopics()...)
		slices.Sort(names)
	}
	return slices.Compact(names)
}

// Holdings returns what the log directories have of some topics, in the same order. A topic that they know nothing of has
// neither present nor missing partitions. If another process is just creating or deleting directories, Holdings waits for that.
func (s *Store) Holdings(ctx context.Context, topics ...string) ([]Holding, error) {
	const pause = 50 * time.Millisecond
	all := make([]Holding, len(topics))
	doubtful := make([]int, len(topics))
	for i := range doubtful {
		doubtful[i] = i
	}
	for {
		var isBusy bool
		doubtful, isBusy = s.lookAtHoldings(topics, all, doubtful)
		if len(doubtful) == 0 {
			break
		}
		for _, i := range doubtful {
			s.relistIfFound(all[i])
		}
		if isBusy {
			if err := timelimit.Sleep(ctx, pause); err != nil {
				return nil, err
			}
		}
	}
	if len(all) > 1 {
		var parts []*Partition
		for _, h := range all {
			parts = append(parts, h.Present...)
		}
		s.openDeferred(parts)
	}
	return all, nil
}

// lookAtHoldings updates the holdings with some indexes, and returns those that need another look. The directories and their
// descriptions aren't read at the same moment, so partitions are missing only if two looks agree on that. Two looks
// at a store that changes meanwhile could agree by chance.
func (s *Store) lookAtHoldings(topics []string, all []Holding, indexes []int) (doubtful []int, isBusy bool) {
	before := s.lastChanges()
	s.refresh()
	if s.Writable() { // it has all its directories
		for _, i := range indexes {
			all[i] = s.presentOf(topics[i])
		}
		return nil, false
	}
	d := &s.descriptions
	d.mu.Lock()
	defer d.mu.Unlock()
	s.refreshAssignments()
	for _, i := range indexes {
		h := s.holdingOf(topics[i])
		switch {
		case len(h.Missing) == 0:
			delete(d.confirmed, h.Topic)
		case s.isChanging(h), !slices.EqualFunc(before, s.lastChanges(), time.Time.Equal):
			isBusy = true
			doubtful = append(doubtful, i)
		case h.lacksSameAs(all[i]), h.lacksSameAs(d.confirmed[h.Topic]):
			d.confirmed[h.Topic] = Holding{ID: h.ID, Missing: slices.Clone(h.Missing)}
		default:
			doubtful = append(doubtful, i)
		}
		all[i] = h
	}
	return doubtful, isBusy
}

// lastChanges returns when another process has last changed each directory of a store or a mirror.
func (s *Store) lastChanges() (times []time.Time) {
	for _, d := range s.dirs {
		if !d.Own && d.Marked() {
			changed, _ := d.LastChange() // refresh reports the error
			times = append(times, changed)
		}
	}
	return times
}

func (h Holding) lacksSameAs(other Holding) bool {
	return h.ID == other.ID && slices.Equal(h.Missing, other.Missing)
}

func (s *Store) presentOf(topic string) Holding {
	record, _ := s.catalog.record(topic)
	return Holding{Topic: topic, ID: record.ID, Present: s.catalog.partitionsOf(topic)}
}

// holdingOf compares the catalog with the descriptions, whose lock the caller must hold.
func (s *Store) holdingOf(topic string) Holding {
	h := s.presentOf(topic)
	described := s.describe(topic, len(h.Present) > 0)
	if len(h.Present) == 0 {
		h.ID = described.ID
	}
	h.isDescribed = described.ID != ""
	h.Copying = s.beingCopied(h)
	parts := h.Present
	count := int32(len(parts))
	isWhole := count >= described.Partitions && (count == 0 || numberOf(parts[count-1]) == count-1)
	if isWhole || !s.shows(topic) {
		return h
	}
	contents := inventory.Contents{Recorded: map[string]layout.Topic{topic: described}}
	for _, p := range parts {
		// A store and a mirror create several directories at once, and count them only afterwards.
		isUnfinished := p.Dir.Marked() && numberOf(p) >= described.Partitions && p.Empty()
		if !isUnfinished {
			contents.Replicas = append(contents.Replicas, inventory.Replica{Log: p.Log})
		}
	}
	if t := inventory.Take(contents).Topics[topic]; t != nil {
		h.Missing = t.Missing()
	}
	return h
}

func numberOf(p *Partition) int32 { return p.TopicPartition().Partition }

// relistIfFound lists the log directories again. If one has a missing partition, it doesn't trust its modification time.
func (s *Store) relistIfFound(h Holding) {
	for _, d := range s.dirs {
		exists := func(number int32) bool {
			_, err := s.opts.Disk.Stat(filepath.Join(d.Path, naming.TopicPartition{Topic: h.Topic, Partition: number}.String()))
			return err == nil
		}
		if slices.ContainsFunc(h.Missing, exists) {
			s.refreshing.Lock()
			d.Listing = logdir.Listing{}
			d.Entries = nil
			s.refreshing.Unlock()
		}
	}
	s.refresh()
}
