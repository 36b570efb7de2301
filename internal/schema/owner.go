package schema

import (
	"cmp"
	"strings"
)

// Ownership says how a subject is related to the keys or the values of a topic, by the names that serializers choose. The
// closest relation has the lowest number.
type Ownership int

// The relations.
const (
	// Named is the subject that an association or an alias names for them.
	Named Ownership = iota
	// OwnField is TOPIC-key for keys, and TOPIC-value for values.
	OwnField
	// OwnRecord is TOPIC-RECORD.
	OwnRecord
	// SourceField is like OwnField for the topic that this one is a copy of, which MirrorMaker names CLUSTER.TOPIC.
	SourceField
	// OtherField is TOPIC-value for keys, and TOPIC-key for values, also of such a source.
	OtherField
	// Shared is a subject that is named after no topic.
	Shared
	// OtherTopic is the subject for the keys or values of another topic.
	OtherTopic
)

// IsOwn reports whether the subject was made for this data.
func (o Ownership) IsOwn() bool { return o < OtherField }

// IsForeign reports whether the subject was made for other data.
func (o Ownership) IsForeign() bool { return o == OtherField || o == OtherTopic }

// An Owner is the keys of a topic, or its values.
type Owner struct {
	Topic string
	Keys  bool
	// Named is zero, or has the subject that an association or an alias names. Without a context, a registry looks for it in all.
	Named Version
}

// OwnerOf returns the keys or values of a topic, if a subject is TOPIC-key or TOPIC-value.
func OwnerOf(subject, topic string) (o Owner, ok bool) {
	o = Owner{Topic: topic, Keys: subject == topic+"-key"}
	return o, subject == o.DefaultSubject()
}

// Field returns "key" or "value".
func (o Owner) Field() string {
	if o.Keys {
		return "key"
	}
	return "value"
}

// DefaultSubject returns TOPIC-key or TOPIC-value.
func (o Owner) DefaultSubject() string { return o.Topic + "-" + o.Field() }

// Subject returns the subject that serializers send to a registry.
func (o Owner) Subject() string { return cmp.Or(o.Named.QualifiedSubject(), o.DefaultSubject()) }

// Of returns the relation of a version's subject to the owner.
func (o Owner) Of(v Version) Ownership {
	if o.Named.Subject != "" && v.Subject == o.Named.Subject && (o.Named.Context == "" || v.Context == o.Named.Context) {
		return Named
	}
	return OwnershipOf(v.Subject, o.Topic, o.Keys)
}

// Compare is negative if the subject of a is closer to the owner than that of b. Subjects that don't belong to the topic are
// equally far.
func (o Owner) Compare(a, b Version) int {
	ofA := min(o.Of(a), Shared)
	ofB := min(o.Of(b), Shared)
	if ofA == ofB && (ofA == SourceField || ofA == OtherField) { // eu.shop.orders is a copy of shop.orders, not of orders
		return cmp.Compare(len(b.Subject), len(a.Subject))
	}
	return cmp.Compare(ofA, ofB)
}

// OwnershipOf returns the relation of a subject to a topic's keys, or else to its values, by its name alone.
func OwnershipOf(subject, topic string, keys bool) Ownership {
	own, other := "-value", "-key"
	if keys {
		own, other = other, own
	}
	switch {
	case subject == topic+own:
		return OwnField
	case strings.HasSuffix(topic+own, "."+subject):
		return SourceField
	case subject == topic+other || strings.HasSuffix(topic+other, "."+subject):
		return OtherField
	case strings.HasSuffix(subject, own) || strings.HasSuffix(subject, other):
		return OtherTopic
	case strings.HasPrefix(subject, topic+"-"):
		return OwnRecord
	}
	return Shared
}
