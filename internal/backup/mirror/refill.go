package mirror

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/partition"
)

// longestRefill is how long states wait for a log. After that, what the other partitions would lose counts more.
const longestRefill = 5 * time.Minute

// refills has the logs that may end before commits that the store already has: they were truncated, are copied again, are
// new, or the last run hasn't kept them up. A state waits for them. The zero value is ready to use, also by several goroutines.
type refills struct {
	// mu guards logs. Its holder takes no other lock.
	mu   sync.Mutex
	logs map[*replica]refill
}

// refill is the offset that a log must reach, unless the leader had less at the time since.
type refill struct {
	offset int64
	since  time.Time
}

// unknownOffset is the offset for a log without a history in this run, until narrowRefills has read the groups.
const unknownOffset = math.MaxInt64

// aheadInOldStatus ends a problem in the statuses of releases without status.Status.GroupsMayBeAhead. It is stored data: never
// change it.
const aheadInOldStatus = "groups may be ahead of the records until these have been copied"

// logsWithAllRecords returns the names of the logs that a status vouches for: no group is ahead of them. That of an
// uploaded directory vouches for none. Nor does one whose groups may be ahead, because it doesn't say of which logs.
func logsWithAllRecords(last *status.Status) map[string]bool {
	saysAhead := func(problem string) bool { return strings.HasSuffix(problem, aheadInOldStatus) }
	if last.Bucket == nil || last.GroupsMayBeAhead || slices.ContainsFunc(last.Problems, saysAhead) {
		return nil
	}
	names := make(map[string]bool, len(last.Partitions))
	for name := range last.Partitions {
		names[name] = true
	}
	return names
}

// awaitRefill makes states wait until a log has an offset. The caller must be within the gate.
func (m *Mirror) awaitRefill(r *replica, offset int64) {
	if m.bucket == nil {
		return
	}
	f := &m.refills
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.logs == nil {
		f.logs = map[*replica]refill{}
	}
	f.logs[r] = refill{max(offset, f.logs[r].offset), time.Now()}
}

// hasCommits reports whether the store's __consumer_offsets has records.
func (m *Mirror) hasCommits() bool {
	return slices.ContainsFunc(m.store.Logs(naming.GroupsTopic), func(log *partition.Log) bool { return log.EndOffset() > 0 })
}

func (f *refills) all() map[*replica]refill {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.logs)
}

// lower sets the offset of a refill, unless another one has replaced it. An offset of 0 ends it.
func (f *refills) lower(r *replica, old refill, offset int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.logs[r] != old:
	case offset <= 0:
		delete(f.logs, r)
	default:
		f.logs[r] = refill{offset, old.since}
	}
}

// forget ends the refill of a replica that is no longer copied.
func (f *refills) forget(r *replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.logs, r)
}

// refilling returns the sorted names of the logs that are being refilled. It is no use waiting for the overdue ones.
func (m *Mirror) refilling() (soon, overdue []string) {
	for r, f := range m.refills.all() {
		problem := r.currentProblem()
		switch {
		case r.hasReached(f.offset, f.since):
			m.refills.lower(r, f, 0)
		case time.Since(f.since) > longestRefill || needsPerson(problem) || errors.Is(problem, errSilent):
			overdue = append(overdue, r.name)
		default:
			soon = append(soon, r.name)
		}
	}
	slices.Sort(soon)
	slices.Sort(overdue)
	return soon, overdue
}

// narrowRefills finds out which offsets the groups have for new logs. Most have none. It may have to download
// __consumer_offsets, so it is left for logs that take some time to catch up.
func (m *Mirror) narrowRefills() error {
	set := m.topics.Load()
	unknown := m.refills.all()
	maps.DeleteFunc(unknown, func(r *replica, f refill) bool {
		// Commits aren't held back for a replica until the set has it.
		return f.offset != unknownOffset || set.replicaOf(committedTo{TopicPartition: r.log.TopicPartition()}) != r
	})
	if len(unknown) == 0 {
		return nil
	}
	groups, err := m.store.Groups().Offsets()
	if err != nil {
		return fmt.Errorf("read the offsets of groups: %w", err)
	}
	highest := map[naming.TopicPartition]int64{}
	for _, offsets := range groups {
		for tp, offset := range offsets {
			highest[tp] = max(highest[tp], offset)
		}
	}
	for r, f := range unknown {
		m.refills.lower(r, f, highest[r.log.TopicPartition()])
	}
	return nil
}
