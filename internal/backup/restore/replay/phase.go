package replay

import (
	"fmt"
	"slices"
)

// phase says how far the restore of a topic is.
type phase string

const (
	// planned means that the topic has a Plan. An interrupted run may already have created or claimed it.
	planned phase = "planned"
	// prepared means that this run has created or claimed the topic, with its first settings.
	prepared phase = "prepared"
	// taken means that somebody else has created or claimed the topic first. The next run plans it anew.
	taken phase = "taken"
	// filling means that records may have been sent.
	filling phase = "filling"
	// verified means that the records were read back. From then on, compaction may remove some.
	verified phase = "verified"
	// reopened means that a catch-up has more to send, and this run has yet to give the topic its first settings.
	reopened phase = "reopened"
)

// transitions has the phases that can follow each phase.
var transitions = map[phase][]phase{
	planned:  {prepared, taken},
	prepared: {filling, taken},
	filling:  {verified},
	verified: {reopened},
	reopened: {filling},
}

// phase derives the phase from the fields in which all versions of the journal store it.
func (t *topicState) phase() phase {
	switch {
	case t.Taken:
		return taken
	case !t.Begun && t.configured:
		return prepared
	case !t.Begun:
		return planned
	case t.Verified:
		return verified
	case t.Again && !t.configured:
		return reopened
	}
	return filling
}

// is reports whether the topic is in one of some phases.
func (t *topicState) is(phases ...phase) bool { return slices.Contains(phases, t.phase()) }

// HasBegun reports whether the cluster's topic may have records of this restore.
func (t *topicState) HasBegun() bool { return t.is(filling, verified, reopened) }

// needsSettings reports whether this run has yet to give the topic its first settings.
func (t *topicState) needsSettings() bool { return t.is(planned, reopened) }

// enter moves the topic to a phase. While the journal is being saved, the caller must hold its lock.
func (t *topicState) enter(next phase) {
	if !t.is(next) && !slices.Contains(transitions[t.phase()], next) {
		panic(fmt.Sprintf("replay: topic %s is %s, and can't become %s", t.Name, t.phase(), next))
	}
	t.Taken = next == taken
	t.Begun = next != prepared && next != taken
	t.Verified = next == verified
	t.configured = t.configured || next == prepared || next == filling
}

// noteConfigured moves a topic on that has got its first settings.
func (j *Journal) noteConfigured(t *topicState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if t.is(reopened) {
		t.enter(filling)
	} else {
		t.enter(prepared)
	}
}
