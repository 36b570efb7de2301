// Package selected shows only some topics of a store. The others don't exist for its users: no answer has their names, records or
// offsets, and no call changes them.
//
// Store embeds nothing, and lists each ability that it passes on. So whatever is added to a source stays hidden, or doesn't
// compile, until this package says what it means for a selection.
package selected

import (
	"slices"
	"strings"

	"klogfs/internal/source"
	"klogfs/internal/source/status"
)

// Selection chooses the topics to show.
type Selection struct {
	Patterns status.Selection
	// SchemasTopic has the schemas of all topics, so it counts as one of Kafka's internal topics.
	SchemasTopic string
}

// Has reports whether a topic is shown. An internal topic needs its name, or a pattern that begins with an underscore.
func (s Selection) Has(topic string) bool {
	if topic != s.SchemasTopic && !strings.HasPrefix(topic, "__") {
		return s.Patterns.Has(topic)
	}
	isNamed := slices.ContainsFunc(s.Patterns.Include, func(pattern string) bool {
		return pattern == topic || pattern[0] == '_' && source.Topics{pattern}.Has(topic)
	})
	return isNamed && s.Patterns.Has(topic)
}

// Names returns the only topics that can be shown, or nil if a pattern leaves that open.
func (s Selection) Names() []string {
	if slices.ContainsFunc(s.Patterns.Include, source.IsPattern) {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(s.Patterns.Include)))
}
