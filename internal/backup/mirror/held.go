package mirror

import (
	"errors"
	"fmt"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// No state in a bucket may have a group that is ahead of the records. So the commits of groups are held back until their
// records were copied: those in __consumer_offsets (held_fetched.go), and those from the coordinators (held_polled.go).
// If a log ends before commits that were copied earlier, the state waits instead (refill.go).

// awaited is a commit that needs records.
type awaited struct {
	committedTo
	group  string
	offset int64
	// seen is a time at which the cluster had the commit, and so all the records that the group had read.
	seen time.Time
}

// committedTo is the partition of a commit. Older brokers leave topicID zero.
type committedTo struct {
	naming.TopicPartition
	topicID [16]byte
}

// awaitedBy returns what a commit waits for. ok is false if it needs no records.
func (m *Mirror) awaitedBy(c *coordinator.OffsetCommit, seen time.Time) (_ awaited, ok bool) {
	// A commit for __consumer_offsets itself might wait for records that come after it.
	if c.Tombstone || c.Offset <= 0 || c.Topic == naming.GroupsTopic || !m.opts.Topics.Has(c.Topic) {
		return awaited{}, false
	}
	to := committedTo{naming.TopicPartition{Topic: c.Topic, Partition: c.Partition}, c.TopicID}
	return awaited{committedTo: to, group: c.Group, offset: c.Offset, seen: seen}, true
}

// hasRecordsFor reports whether a commit may be copied. The caller must not hold the lock of a replica.
func (m *Mirror) hasRecordsFor(a *awaited) bool {
	set := m.topics.Load()
	if set == nil {
		return false
	}
	if r := set.replicaOf(a.committedTo); r != nil {
		return r.hasReached(a.offset, a.seen)
	}
	// The partition is new, or else it was deleted or is hidden. Metadata from after its first commit tells which.
	first, known := m.unknownSince.LoadOrStore(a.committedTo, a.seen)
	if !known {
		m.outdated.send()
	}
	return set.listed.After(first.(time.Time)) && !cluster.IsTemporary(set.failed[a.Topic])
}

// replicaOf returns the replica of a partition, or nil.
func (s *topicSet) replicaOf(to committedTo) *replica {
	t := s.byName[to.Topic]
	if to.Partition < 0 || int(to.Partition) >= len(t.replicas) {
		return nil
	}
	r := t.replicas[to.Partition]
	if to.topicID != [16]byte{} && to.topicID != r.id.TopicID && !backup.IsMadeUp(t.ID) {
		return nil
	}
	return r
}

// hasReached reports whether the log has the records below an offset, as far as the leader had them at a time. A group
// may commit any offset, so that can be fewer. If it returns false, even a single run goes on fetching.
func (r *replica) hasReached(offset int64, at time.Time) bool {
	if r.log.EndOffset() >= offset {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hasAllAfter(at) {
		return true
	}
	if r.isFinished() && !r.stopped {
		r.m.outdated.send() // it needs a fetcher again
	}
	r.awaitedOffset = max(r.awaitedOffset, offset)
	return false
}

// heldError is the problem of commits whose records can't be copied.
type heldError struct {
	awaited
	cause error
}

// Error implements error.
func (e *heldError) Error() string {
	return fmt.Sprintf("commits are held back, because group %q would be ahead of the copy of %s: %v", e.group, e.TopicPartition, e.cause)
}

// Unwrap returns the problem of the partition.
func (e *heldError) Unwrap() error { return e.cause }

func isHeld(err error) bool { return errors.As(err, new(*heldError)) }

// obstacleTo returns an error if the records for a commit aren't being copied. The caller must not hold the lock of a replica.
func (m *Mirror) obstacleTo(a *awaited) error {
	set := m.topics.Load()
	if set == nil {
		return nil
	}
	cause := set.failed[a.Topic]
	if r := set.replicaOf(a.committedTo); r != nil {
		cause = r.currentProblem()
	} else if !cluster.IsTemporary(cause) {
		return nil
	}
	if cause == nil {
		return nil
	}
	return &heldError{*a, cause}
}

func (r *replica) currentProblem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problem()
}
