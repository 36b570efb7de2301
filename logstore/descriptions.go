package logstore

import (
	"log/slog"
	"path/filepath"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
)

// descriptions has what the log directories of another process tell about the partitions of their topics.
type descriptions struct {
	// mu guards the other fields. The methods in this file need it, unless they say otherwise.
	mu locks.Mutex[locks.ClusterConfigMu]
	// metadata is the cluster's metadata log, or nil. It isn't that of the catalog, which Options.Topics may hide.
	metadata    *Partition
	assignments *metalog.Assignments
	// checkpointed has how many partitions each topic has at least, according to the checkpoints in countedFrom.
	checkpointed map[string]int32
	countedFrom  []*logdir.Checkpoints
	// confirmed has the topics that lacked partitions at the last look, so that a follower needs no second one.
	confirmed map[string]Holding
}

// describedTopics returns the topics of the marker files and of the metadata log. It takes the lock.
func (s *Store) describedTopics() []string {
	d := &s.descriptions
	d.mu.Lock()
	defer d.mu.Unlock()
	s.refreshAssignments()
	names := slices.DeleteFunc(s.catalog.recordedNames(), func(name string) bool {
		record, _ := s.catalog.leastRecord(name)
		return record.Partitions == 0
	})
	if d.assignments != nil {
		names = slices.AppendSeq(names, d.assignments.Names())
	}
	return names
}

// refreshAssignments reads what is new in the metadata log, if there is one.
func (s *Store) refreshAssignments() {
	d := &s.descriptions
	if d.metadata == nil && !s.logs.Closed.Load() {
		s.openMetadata()
	}
	if d.metadata == nil {
		return
	}
	err := d.assignments.Refresh()
	if !s.logs.Closed.Load() {
		s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata can't be read, so topics may lack partitions", err)
	}
}

// openMetadata opens the longest metadata log. That of an adopted store is outdated.
func (s *Store) openMetadata() {
	d := &s.descriptions
	tp := naming.TopicPartition{Topic: layout.MetadataTopic}
	for _, dir := range s.dirs {
		if dir.Marked() {
			continue
		}
		info, err := s.opts.Disk.Stat(filepath.Join(dir.Path, tp.String()))
		if layout.IsGone(err) { // opening the log reports other errors
			continue
		}
		p := s.restorePartition(tp, dir, info.Inode)
		p.Open()
		if d.metadata == nil || p.EndOffset() > d.metadata.EndOffset() {
			p, d.metadata = d.metadata, p
			d.assignments = metalog.NewAssignments(d.metadata.Log)
		}
		if p != nil {
			_ = p.Close() // it was only read
		}
	}
}

// close closes the metadata log. It takes the lock.
func (d *descriptions) close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.metadata == nil {
		return nil
	}
	return d.metadata.Close()
}

// assignment returns what the metadata log tells about a topic, or nil.
func (d *descriptions) assignment(topic string) *metalog.Assignment {
	if d.assignments == nil {
		return nil
	}
	return d.assignments.Topic(topic)
}

// describe returns the ID and the number of partitions of a topic. A checkpoint can outlast a topic, so it counts only if the
// topic has logs.
func (s *Store) describe(topic string, hasLogs bool) layout.Topic {
	if a := s.descriptions.assignment(topic); a != nil {
		return layout.Topic{ID: a.ID(), Partitions: a.Partitions}
	}
	if record, ok := s.catalog.leastRecord(topic); ok || !hasLogs {
		return record
	}
	return layout.Topic{Partitions: s.checkpointed()[topic]}
}

// checkpointed returns how many partitions each topic has at least, according to the recovery points of brokers.
func (s *Store) checkpointed() map[string]int32 {
	d := &s.descriptions
	var current []*logdir.Checkpoints
	for _, dir := range s.dirs {
		if !dir.Marked() {
			current = append(current, dir.Checkpoints())
		}
	}
	if slices.Equal(current, d.countedFrom) {
		return d.checkpointed
	}
	d.countedFrom = current
	d.checkpointed = map[string]int32{}
	for _, c := range current {
		for tp := range c.RecoveryPoints {
			d.checkpointed[tp.Topic] = max(d.checkpointed[tp.Topic], tp.Partition+1)
		}
	}
	return d.checkpointed
}

// isChanging reports whether a broker is about to create one of the missing partitions, or to delete the others.
func (s *Store) isChanging(h Holding) bool {
	now := s.now()
	a := s.descriptions.assignment(h.Topic)
	if a == nil {
		return len(h.Present) > 0 && s.isBrandNew(h.Present[len(h.Present)-1])
	}
	isExpected := func(number int32) bool {
		return slices.ContainsFunc(a.NewReplicas(number, now), func(broker int32) bool {
			return slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return s.nodeOf(d) == int(broker) })
		})
	}
	return a.IsJustRemoved(now) || slices.ContainsFunc(h.Missing, isExpected)
}

// isBrandNew reports whether a broker has just created a partition. Without a metadata log, only that shows that more may follow.
func (s *Store) isBrandNew(p *Partition) bool {
	info, err := s.opts.Disk.Stat(p.Env.Dir)
	if err != nil || p.Dir.Marked() {
		return false
	}
	return s.opts.Clock().Sub(info.ModTime).Abs() < logdir.Settled && p.Empty()
}

// beingCopied returns the partitions that are being moved to the broker on whose disk they are.
func (s *Store) beingCopied(h Holding) (numbers []int32) {
	a := s.descriptions.assignment(h.Topic)
	if a == nil {
		return nil
	}
	for _, p := range h.Present {
		adding := a.Adding[numberOf(p)]
		if adding != nil && slices.Contains(adding, int32(s.nodeOf(p.Dir))) {
			numbers = append(numbers, numberOf(p))
		}
	}
	return numbers
}
