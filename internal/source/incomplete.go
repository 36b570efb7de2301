package source

import (
	"slices"

	"klogfs/internal/source/status"
)

// CheckComplete returns status.ErrIncomplete if a topic is among those of Incomplete.
func (a *Abilities) CheckComplete(topic string) error {
	if a.Incomplete == nil {
		return nil
	}
	if _, found := slices.BinarySearch(a.Incomplete(), topic); found {
		return status.IncompleteError(topic)
	}
	return nil
}
