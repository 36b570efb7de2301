package mirror

import (
	"slices"

	"klogfs/internal/backup/status"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// Selection chooses topics by patterns of path.Match. The zero value has all topics.
type Selection status.Selection

// Validate returns an error for a malformed pattern.
func (s Selection) Validate() error {
	return source.Topics(slices.Concat(s.Include, s.Exclude)).Validate()
}

// Has reports whether a topic is selected.
func (s Selection) Has(topic string) bool { return status.Selection(s).Has(topic) }

// names returns the selected topics that are known by name. Only for these can the cluster be asked why it doesn't
// list them.
func (s Selection) names() []string {
	return slices.DeleteFunc(slices.Clone(s.Include), func(name string) bool {
		return layout.ValidateTopic(name) != nil || !s.Has(name)
	})
}

// Unmatched returns the included patterns that match none of some topics.
func (s Selection) Unmatched(topics []string) []string {
	return slices.DeleteFunc(slices.Clone(s.Include), func(pattern string) bool {
		return slices.ContainsFunc(topics, Selection{Include: []string{pattern}}.Has)
	})
}
