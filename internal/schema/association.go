package schema

import (
	"fmt"
	"slices"
	"strings"
)

// ClusterIDKey is the setting of Confluent's clients that selects the associations of one cluster.
const ClusterIDKey = "subject.name.strategy.kafka.cluster.id"

// AnyCluster is the namespace that stands for all clusters.
const AnyCluster = "-"

// An Association names the subject for the keys or values of a topic in one cluster.
type Association struct {
	Cluster string
	Subject Version
}

// Associations are those that count for an Owner.
type Associations struct {
	// Subjects is sorted, and has no repetitions.
	Subjects []Version
	// OfOtherClusters is set if all are for a topic of that name elsewhere. The records may have been copied or restored from
	// there, so these subjects count after the topic's own.
	OfOtherClusters bool
}

// AssociationsFor returns those of a cluster, or else all. The cluster is "" if it is unknown.
func AssociationsFor(cluster string, all []Association) Associations {
	isOther := func(a Association) bool { return cluster != "" && a.Cluster != cluster && a.Cluster != AnyCluster }
	chosen := slices.DeleteFunc(slices.Clone(all), isOther)
	found := Associations{OfOtherClusters: len(chosen) == 0 && len(all) > 0}
	if found.OfOtherClusters {
		chosen = all
	}
	for _, a := range chosen {
		found.Subjects = append(found.Subjects, a.Subject)
	}
	found.Subjects = SortSubjects(found.Subjects)
	return found
}

// Associated returns what an ID means for an owner with some associations.
func (o Owner) Associated(a Associations, find func(Owner) Meaning) Meaning {
	if len(a.Subjects) > 0 && !a.OfOtherClusters {
		return o.agreed(a.Subjects, find)
	}
	own := find(o)
	if len(a.Subjects) == 0 || own.mayBeOwn() {
		return own
	}
	named := o.agreed(a.Subjects, find)
	if named.mayBeOwn() {
		return named
	}
	return own
}

// mayBeOwn reports whether a subject of the owner has the ID, or a failure hides that.
func (m Meaning) mayBeOwn() bool {
	return m.Ownership.IsOwn() && m.Err != ErrNotFound //nolint:errorlint // see rank
}

// agreed returns what an ID means for some associated subjects. Clusters that share a registry can each have a topic of that
// name. Then the subjects that have the ID must agree.
func (o Owner) agreed(subjects []Version, find func(Owner) Meaning) Meaning {
	all := make([]Meaning, len(subjects))
	for i, subject := range subjects {
		o.Named = subject
		all[i] = find(o)
	}
	best := slices.MinFunc(all, func(a, b Meaning) int { return a.rank() - b.rank() })
	for _, m := range all {
		if best.Err == nil && m.rank() == best.rank() && !m.Schema.Equal(best.Schema) {
			return Meaning{Err: o.severalAssociations(subjects)}
		}
	}
	return best
}

// rank is lowest for the meaning that counts. A failure comes first, because it may hide the right schema.
func (m Meaning) rank() int {
	if m.Err == nil {
		return int(min(m.Ownership, Shared))
	}
	if m.Err == ErrNotFound { //nolint:errorlint // a missing reference wraps it, but then the subject has the ID
		return int(OtherTopic)
	}
	return -1
}

// Latest returns the version with which an owner is written. find looks for the latest version of just one subject.
func (o Owner) Latest(a Associations, find func(subject string) (Lookup, error)) (Lookup, error) {
	if len(a.Subjects) == 0 || a.OfOtherClusters {
		own, err := find(o.DefaultSubject())
		if len(a.Subjects) == 0 || err != nil || own.ID != 0 || own.Error != "" {
			return own, err
		}
	}
	if len(a.Subjects) > 1 {
		return Lookup{Error: fmt.Sprintf("%v, or name one with --%s-schema", o.severalAssociations(a.Subjects), o.Field())}, nil
	}
	subject := a.Subjects[0]
	if a.OfOtherClusters && o.Keys {
		values, err := find(Owner{Topic: o.Topic}.DefaultSubject())
		if err != nil || values.ID != 0 { // this may be another topic, with keys of plain text
			return doubtfulKeys(subject), err
		}
	}
	found, err := find(subject.QualifiedSubject())
	if err == nil && found.ID == 0 && found.Error == "" {
		found = Dangling("an association", subject)
	}
	return found, err
}

func doubtfulKeys(subject Version) Lookup {
	const text = "only another cluster has an association for the keys: name its subject %.100q with --key-schema, " +
		"or for plain keys, ask the registry, with %s in --schema-registry-config"
	return Lookup{Error: fmt.Sprintf(text, subject.QualifiedSubject(), ClusterIDKey)}
}

// severalAssociations returns the error for an owner with which at least two subjects are associated.
func (o Owner) severalAssociations(subjects []Version) error {
	return fmt.Errorf("the %ss of %s have several associations, with the subjects %.100q and %.100q: "+
		"ask the registry, with %s in --schema-registry-config",
		o.Field(), o.Topic, subjects[0].QualifiedSubject(), subjects[1].QualifiedSubject(), ClusterIDKey)
}

// SortSubjects sorts versions by their subjects, and removes repetitions.
func SortSubjects(versions []Version) []Version {
	slices.SortFunc(versions, func(a, b Version) int { return strings.Compare(a.QualifiedSubject(), b.QualifiedSubject()) })
	return slices.Compact(versions)
}
