package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Latest is the number by which a reference can name the latest version of a subject.
const Latest = -1

// Version identifies a version of a subject.
type Version struct {
	// Context is the name of a context without its leading dot, or "" for the default one. Each context has its own
	// subjects and assigns its own numbers as IDs.
	Context string
	Subject string
	Number  int
}

// NewVersion returns a version of a subject. The subject is in the given context, unless it is written :.context:name.
func NewVersion(context, subject string, number int) Version {
	if qualified, ok := strings.CutPrefix(subject, ":."); ok {
		context, subject, _ = strings.Cut(qualified, ":")
	}
	return Version{context, subject, number}
}

// QualifiedSubject returns the subject with its context, as a registry writes it.
func (v Version) QualifiedSubject() string {
	if v.Context == "" {
		return v.Subject
	}
	return ":." + v.Context + ":" + v.Subject
}

// NotFound returns an error that wraps ErrNotFound and names the version.
func (v Version) NotFound() error {
	return fmt.Errorf("version %d of subject %.100q %w", v.Number, v.QualifiedSubject(), ErrNotFound)
}

// LatestSuffix ends the name of a file in Dir that has the Lookup of a subject.
const LatestSuffix = ".latest"

// Verbatim is the prefix for the default context. Before TOPIC-key or TOPIC-value, it asks for just that subject.
const Verbatim = ":.:"

// A Lookup is the result of looking for the latest version of a subject. For TOPIC-key and TOPIC-value, an association of
// the topic can name another subject. Any subject can be an alias.
type Lookup struct {
	// ID is 0 if the registry has no such subject. Then Candidates has some that may be meant.
	ID         int32    `json:"id,omitzero"`
	Candidates []string `json:"candidates,omitzero"`
	// NoRegistry is the reason if no registry is known at all.
	NoRegistry string `json:"noRegistry,omitzero"`
	// Error is the reason if the subject may exist, but can't be used.
	Error string `json:"error,omitzero"`
	// One of these is set if readers of the topic's keys, or of its values, get another schema for the ID.
	NotForKeys   bool `json:"notForKeys,omitzero"`
	NotForValues bool `json:"notForValues,omitzero"`
	// Text is the schema, or "" if these two fields are final.
	Text string `json:"-"`
}

// Dangling returns the result for an association or an alias whose subject has no version.
func Dangling(what string, subject Version) Lookup {
	const message = "%s names the subject %.100q, which has no version; register one, or name another subject"
	return Lookup{Error: fmt.Sprintf(message, what, subject.QualifiedSubject())}
}

// Missing returns the result for a subject of a topic that is not among some others. Subjects that are named after a
// record can't be found by the topic's name.
func Missing(subject, topic string, others []string) Lookup {
	const most = 10
	keys := strings.HasSuffix(subject, "-key")
	others = slices.DeleteFunc(others, func(other string) bool {
		return keys && strings.HasSuffix(other, "-value") || !keys && strings.HasSuffix(other, "-key")
	})
	distance := func(other string) Ownership {
		if name, _, _ := strings.Cut(strings.ToLower(other), "-"); strings.Contains(strings.ToLower(subject), name) {
			return min(OwnershipOf(other, topic, keys), SourceField) // orders-value for orders-dlq-value
		}
		return OwnershipOf(other, topic, keys)
	}
	slices.SortFunc(others, func(a, b string) int { return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a, b)) })
	return Lookup{Candidates: others[:min(len(others), most)]}
}
