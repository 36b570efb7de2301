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
	// OwnField is TOPIC-key for keys, and TOPIC-value for values.
	OwnField Ownership = iota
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

// OwnershipOf returns the relation of a subject to a topic's keys, or else to its values.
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

// IsForeign reports whether the subject was made for other data.
func (o Ownership) IsForeign() bool { return o == OtherField || o == OtherTopic }

// CompareSubjects is negative if subject a is closer to a topic's keys or values than b. Subjects that don't belong to
// the topic are equally far.
func CompareSubjects(a, b, topic string, keys bool) int {
	ofA, ofB := min(OwnershipOf(a, topic, keys), Shared), min(OwnershipOf(b, topic, keys), Shared)
	if ofA == ofB && (ofA == SourceField || ofA == OtherField) { // eu.shop.orders is a copy of shop.orders, not of orders
		return cmp.Compare(len(b), len(a))
	}
	return cmp.Compare(ofA, ofB)
}
