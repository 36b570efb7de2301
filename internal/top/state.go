package top

import (
	"fmt"

	"klogfs/internal/source/activity"
	"klogfs/internal/source/status"
)

// state is what happens to a partition. A topic has the highest state of its partitions.
type state int

const (
	stateOK state = iota
	stateCleaning
	stateRecovering
	stateMirrorStopped
	stateUncleanable
	stateNotMirrored
	stateDamaged
	stateOffline
)

func (s state) String() string {
	return [...]string{"ok", "cleaning", "recovering", "stopped", "uncleanable", "stalled", "damaged", "offline"}[s]
}

func (s state) isProblem() bool { return s >= stateMirrorStopped }

// stateOf returns the state of a partition between two samples.
func stateOf(before, now *activity.Partition) state {
	switch {
	case now.Offline != "":
		return stateOffline
	case now.CorruptBatches > 0:
		return stateDamaged
	case now.Mirror != nil && now.Mirror.Error != "":
		return stateNotMirrored
	case now.Uncleanable != "":
		return stateUncleanable
	case now.Mirror != nil && now.Mirror.Stopped:
		return stateMirrorStopped
	case now.Recovery != nil:
		return stateRecovering
	case now.Cleaning, before.End >= 0 && now.CleanedTo > before.CleanedTo: // most passes end between two samples
		return stateCleaning
	}
	return stateOK
}

// states returns how many partitions are in each state, and how many bytes their recovery must still read.
func (t *table) states() (counts [stateOffline + 1]int64, left int64) {
	for _, topic := range t.total.children {
		for _, r := range topic.children {
			if counts[r.state]++; r.part.Recovery != nil {
				left += r.part.Recovery.Total - r.part.Recovery.Bytes
			}
		}
	}
	return counts, left
}

// problems returns what is wrong with a partition.
func problems(p *activity.Partition) (all []string) {
	if p.Offline != "" {
		all = append(all, "offline: "+p.Offline)
	}
	if p.CorruptBatches > 0 {
		all = append(all, fmt.Sprintf("%s: run klogfs check", plural(p.CorruptBatches, "damaged batch", "damaged batches")))
	}
	if p.Mirror != nil && p.Mirror.Error != "" {
		all = append(all, "not being mirrored: "+p.Mirror.Error)
	}
	if p.Uncleanable != "" {
		all = append(all, "can't be cleaned: "+p.Uncleanable)
	}
	return all
}

// storeProblems returns what is wrong with a store as a whole.
func storeProblems(s *activity.Sample) (all []string) {
	if s.Mirror != nil {
		if !s.Mirror.Running {
			all = append(all, status.StoppedText(s.Mirror))
		}
		all = append(all, s.Mirror.Problems...)
		all = append(all, s.Mirror.Quotas.Messages()...)
	}
	all = append(all, s.Quotas.Messages()...)
	return append(all, s.Problems...)
}

// knowsMirrorLag reports whether the number of records that a copy lacks is worth showing. p may be nil.
func knowsMirrorLag(p *status.Partition) bool {
	return p != nil && p.HighWatermark >= 0 && (!p.Stopped || p.Records > 0)
}

// isReadingGroups reports whether the commits are unknown only because they haven't been read yet.
func isReadingGroups(s *activity.Sample) bool { return !s.HasCommits && len(s.Problems) == 0 }
