package mirror

import (
	"cmp"
	"context"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// pollMark identifies a poll by pollState.wanted and the time at its start.
type pollMark struct {
	wanted int
	begun  time.Time
}

// heldOffset is a change that a poll has found, and whose records weren't copied yet. It stays although later polls
// find higher offsets: if the mirror lags, it may never have the records for the newest one.
type heldOffset struct {
	commit coordinator.OffsetCommit
	awaited
	// found is the poll that has found it. The store has the offset as of the poll stored.
	found, stored pollMark
}

type groupPartition struct {
	group string
	naming.TopicPartition
}

// holdBack replaces the changes of a poll by those that have their records. seen is when the coordinators had answered.
// Offsets that a failed poll hasn't confirmed are forgotten, because the next one finds them again.
func (p *poller) holdBack(poll *poll, seen time.Time) {
	state := p.current()
	before := p.held
	p.held = map[groupPartition]heldOffset{}
	var ready []coordinator.OffsetCommit
	for _, c := range poll.changes {
		a, needsRecords := p.m.awaitedBy(&c, seen)
		if !needsRecords || p.m.hasRecordsFor(&a) {
			ready = append(ready, c)
			continue
		}
		key := groupPartition{c.Group, a.TopicPartition}
		next := heldOffset{commit: c, awaited: a, found: poll.mark, stored: pollMark{state.answered, state.polled}}
		old, wasHeld := before[key]
		switch {
		case !wasHeld || old.topicID != c.TopicID:
		case c.Offset < old.offset: // the group was reset, and must not skip these records after a restore
			next.stored = old.stored
		case !p.m.hasRecordsFor(&old.awaited):
			next = old
		case old.commit == c:
			ready = append(ready, c)
			continue
		default:
			ready = append(ready, old.commit)
			next.stored = old.found
		}
		p.held[key] = next
	}
	poll.changes = ready
}

// storedPoll returns the last poll whose changes the store has, if the latest one was complete.
func (p *poller) storedPoll(latest pollMark) pollMark {
	for _, h := range p.held {
		if h.stored.begun.Before(latest.begun) {
			latest = h.stored
		}
	}
	return latest
}

// heldProblem returns an error if the records for a held offset aren't being copied. It prefers one that may end by
// itself, and otherwise returns the same each time.
func (p *poller) heldProblem() error {
	var first error
	var firstKey groupPartition
	for key, h := range p.held {
		err := p.m.obstacleTo(&h.awaited)
		if !needsPerson(err) && p.current().isWaiting() {
			return err
		}
		order := cmp.Or(cmp.Compare(key.group, firstKey.group), cmp.Compare(key.Topic, firstKey.Topic), cmp.Compare(key.Partition, firstKey.Partition))
		if err != nil && (first == nil || order < 0) {
			first = err
			firstKey = key
		}
	}
	return first
}

// awaitHeld sleeps until all held offsets have their records, but at most for some time.
func (p *poller) awaitHeld(ctx context.Context, most time.Duration) {
	var lacking []awaited
	for _, h := range p.held {
		lacking = append(lacking, h.awaited)
	}
	deadline := time.Now().Add(most)
	for len(lacking) > 0 && time.Now().Before(deadline) && sleep(ctx, holdPause, nil) {
		lacking = p.m.withoutReached(lacking)
	}
}
