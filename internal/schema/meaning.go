package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Meaning is what an ID means for an Owner: a schema, or the reason why it has none.
type Meaning struct {
	Schema *Schema
	Err    error
	// Ownership is that of the closest subject that has the schema.
	Ownership Ownership
}

// For returns the schema for the keys of the topic, or else for its values.
func (s *Schema) For(keys bool) (*Schema, error) {
	if keys {
		s = s.ForKeys()
	}
	switch s.Unusable {
	case "":
		return s, nil
	case ErrNotFound.Error():
		return nil, ErrNotFound
	}
	return nil, errors.New(s.Unusable)
}

// Pair joins what an ID means for the values and for the keys of a topic. It fails only if it means nothing for both.
func Pair(values, keys Meaning) (*Schema, error) {
	if values.Err != nil && keys.Err != nil {
		return nil, values.Err
	}
	pair := values.half()
	if forKeys := keys.half(); !forKeys.Equal(pair) {
		pair.Key = forKeys
	}
	return pair, nil
}

func (m Meaning) half() *Schema {
	if m.Err != nil {
		return &Schema{Unusable: m.Err.Error()}
	}
	half := *m.Schema
	half.Key = nil
	return &half
}

// ClusterIDKey is the setting of Confluent's clients that selects the associations of one cluster.
const ClusterIDKey = "subject.name.strategy.kafka.cluster.id"

// Associated returns what an ID means for an owner, given the subjects that are associated with it. Clusters that share a
// registry can each have a topic of that name. Then the subjects that have the ID must agree.
func (o Owner) Associated(subjects []Version, find func(Owner) Meaning) Meaning {
	if len(subjects) == 0 {
		return find(o)
	}
	all := make([]Meaning, len(subjects))
	for i, subject := range subjects {
		o.Named = subject
		all[i] = find(o)
	}
	best := slices.MinFunc(all, func(a, b Meaning) int { return a.rank() - b.rank() })
	for _, m := range all {
		if best.Err == nil && m.rank() == best.rank() && !m.Schema.Equal(best.Schema) {
			return Meaning{Err: o.SeveralAssociations(subjects)}
		}
	}
	return best
}

// rank is lowest for the meaning that counts. A failure comes first, because it may hide the right schema.
func (m Meaning) rank() int {
	switch {
	case m.Err == nil:
		return int(min(m.Ownership, Shared))
	case m.Err == ErrNotFound: //nolint:errorlint // a missing reference wraps it, but then the subject has the ID
		return int(OtherTopic)
	}
	return -1
}

// SeveralAssociations returns the error for an owner with which at least two subjects are associated.
func (o Owner) SeveralAssociations(subjects []Version) error {
	return fmt.Errorf("the %ss of %s have several associations, with the subjects %.100q and %.100q: ask the registry, with %s in --schema-registry-config",
		o.Field(), o.Topic, subjects[0].QualifiedSubject(), subjects[1].QualifiedSubject(), ClusterIDKey)
}

// SortSubjects sorts versions by their subjects, and removes repetitions.
func SortSubjects(versions []Version) []Version {
	slices.SortFunc(versions, func(a, b Version) int { return strings.Compare(a.QualifiedSubject(), b.QualifiedSubject()) })
	return slices.Compact(versions)
}
