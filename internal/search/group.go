package search

import (
	"fmt"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// A Group makes each partition start at the offset that a consumer group has committed, or else at its log start offset.
type Group struct {
	Name    string
	Offsets map[naming.TopicPartition]int64
	// ChoosesTopics is set if Options.Topics are those of the group. Some of them may be missing, because commits outlast a topic.
	ChoosesTopics bool
	// IsOfBroker is set if the source is a broker's disk. A broker deletes the commits of a deleted topic, so other brokers have
	// the partitions that only the group has.
	IsOfBroker bool
	// Tracker is nil unless the group commits. It can't be combined with times, Latest or Tail, and needs a Printer.
	Tracker Tracker
	// Batches may be nil. It needs a Tracker, whose Track is then only for truncated logs.
	Batches *Batches
}

// Topics returns the topics for which the group has offsets.
func (g *Group) Topics() (topics source.Topics) {
	for _, tp := range source.SortedPartitions(g.Offsets) {
		topics = append(topics, tp.Topic)
	}
	return slices.Compact(topics)
}

// startAtCommit is for the partitions of the first round. A later one is new, or was created again, so no commit applies to it.
func (s *Search) startAtCommit(at *position, tp naming.TopicPartition) {
	if s.opts.Group != nil {
		at.from, at.mustCheckCommit = s.opts.Group.Offsets[tp]
	}
}

// reportGroup reports the partitions that don't start at a commit.
func (s *Search) reportGroup(parts []source.State) {
	if s.isFirstRound {
		s.reportAbsent(parts)
	}
	s.reportCommitsOutside(parts)
}

// reportAbsent reports the selected partitions that only the source has, or only the group.
func (s *Search) reportAbsent(parts []source.State) {
	g := s.opts.Group
	var uncommitted, missing []error
	exists := make(map[naming.TopicPartition]bool, len(parts))
	for _, p := range s.watcher.all {
		exists[p.TopicPartition] = true
	}
	for _, p := range parts {
		if _, ok := g.Offsets[p.TopicPartition]; !ok && p.End > 0 && g.Tracker == nil {
			uncommitted = append(uncommitted, fmt.Errorf("group %q has no offset for %s: starting at its first record", g.Name, p.TopicPartition))
		}
	}
	for _, tp := range source.SortedPartitions(g.Offsets) {
		if !exists[tp] && s.opts.Topics.Has(tp.Topic) && s.opts.Partitions.has(tp.Partition) {
			missing = append(missing, fmt.Errorf("group %q has an offset for %s, but the source lacks this partition", g.Name, tp))
		}
	}
	s.notifyOfSome(uncommitted)
	s.notifyOfSome(missing)
	if g.IsOfBroker && missing != nil {
		s.incomplete = true
	}
}

// reportCommitsOutside reports the commits that are outside their logs. A follower may see a log only in a later round.
func (s *Search) reportCommitsOutside(parts []source.State) {
	g := s.opts.Group
	var deleted, beyond []error
	var unread int64
	for _, p := range parts {
		at := s.positions[positionKey{p.TopicPartition, p.TopicID}]
		if !at.mustCheckCommit || p.Err != nil || at.next == unknown && p.End > 0 {
			continue
		}
		at.mustCheckCommit = false
		where := fmt.Sprintf("group %q is at offset %d of %s", g.Name, at.from, p.TopicPartition)
		switch {
		case at.from < at.logStart:
			deleted = append(deleted, fmt.Errorf("%s, but the records before offset %d were deleted", where, at.logStart))
			unread += at.logStart - at.from
		case at.from > p.End && g.Tracker == nil: // a commit tells whether the log ends there, or an open transaction begins
			beyond = append(beyond, fmt.Errorf("%s, but what can be read ends before offset %d", where, p.End))
		}
	}
	s.notifyOfSome(deleted)
	s.notifyOfSome(beyond)
	if g.Tracker != nil && unread > 0 {
		s.notify(g.missed(unread))
	}
}

// notifyOfSome reports the same problem of several partitions. If they are many, it names the first, and counts the others.
func (s *Search) notifyOfSome(problems []error) {
	const most = 3
	if len(problems) > most {
		problems = []error{fmt.Errorf("%w; likewise for %d other partitions", problems[0], len(problems)-1)}
	}
	for _, err := range problems {
		s.notify(err)
	}
}
