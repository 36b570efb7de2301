package search

import (
	"fmt"
	"slices"

	"klogfs/internal/source"
)

// An UnknownTopicError is returned if a name or a pattern selects no partition.
type UnknownTopicError struct{ Name string }

// Error returns a message with the name.
func (e *UnknownTopicError) Error() string {
	if source.IsPattern(e.Name) {
		return fmt.Sprintf("no topic matches %q", e.Name)
	}
	return fmt.Sprintf("topic %q does not exist", e.Name)
}

// checkFound returns an *UnknownTopicError if a name or a pattern selects none of some partitions.
func checkFound(t source.Topics, parts []source.State) error {
	for i, name := range t {
		if !slices.ContainsFunc(parts, func(p source.State) bool { return t[i : i+1].Has(p.Topic) }) {
			return &UnknownTopicError{name}
		}
	}
	return nil
}
