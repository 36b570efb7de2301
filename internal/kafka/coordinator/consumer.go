package coordinator

import (
	"encoding/binary"
	"time"
)

// Types of the records of a consumer group (KIP-848), besides consumerMember.
const (
	consumerEpoch           = 3
	consumerAssignmentEpoch = 6
	consumerTarget          = 7
	consumerAssignment      = 8
	consumerPattern         = 16
)

// ConsumerRecords makes the records of the consumer group with this name. No string may have more than 32,767 bytes.
//
// A rebalance writes records for many members, so these are encoded directly, without the step through JSON.
type ConsumerRecords string

// ConsumerMetadata is what a member has said about itself. An empty string stands for none.
type ConsumerMetadata struct {
	InstanceID, RackID     string
	ClientID, ClientHost   string
	Topics                 []string
	Pattern                string
	RebalanceTimeoutMillis int32
	Assignor               string
}

// The states of a member (org.apache.kafka.coordinator.group.modern.MemberState).
const (
	MemberStable = iota
	// MemberUnrevoked means that the member must give up partitions.
	MemberUnrevoked
	// MemberUnreleased means that the member waits for partitions that others must give up.
	MemberUnreleased
)

// ConsumerAssignment is what a member owns.
type ConsumerAssignment struct {
	Epoch, PreviousEpoch int32
	State                int8
	Assigned, Revoking   []ConsumerTopic
}

// ConsumerTopic has some partitions of a topic.
type ConsumerTopic struct {
	ID         [16]byte
	Partitions []int32
	// Epochs has the member epoch at which each partition was assigned. It is nil in a target, and before Kafka 4.3.
	Epochs []int32
}

// Epoch returns the record of the group's epoch. A broker has the group as long as it has this record.
func (g ConsumerRecords) Epoch(epoch int32) Record {
	value := appendInt32(consumerValue(), epoch)
	return Record{Key: g.key(consumerEpoch), Value: append(value, noTags)}
}

// AssignmentEpoch returns the record of the epoch for which the targets were computed. It must follow their records.
func (g ConsumerRecords) AssignmentEpoch(epoch int32, at time.Time) Record {
	value := appendInt32(consumerValue(), epoch)
	value = appendFirstTag(value, binary.BigEndian.AppendUint64(nil, uint64(at.UnixMilli())))
	return Record{Key: g.key(consumerAssignmentEpoch), Value: value}
}

// Metadata returns the record that adds or changes a member.
func (g ConsumerRecords) Metadata(member string, m ConsumerMetadata) Record {
	value := appendOptional(consumerValue(), m.InstanceID)
	value = appendOptional(value, m.RackID)
	value = appendCompact(value, m.ClientID)
	value = appendCompact(value, m.ClientHost)
	value = appendList(value, m.Topics, appendCompact)
	value = appendCompact(value, m.Pattern)
	value = appendInt32(value, m.RebalanceTimeoutMillis)
	value = appendOptional(value, m.Assignor)
	// Without an explicit null as classicMemberMetadata, a broker takes the member for a classic one.
	value = appendFirstTag(value, []byte{0})
	return Record{Key: g.key(consumerMember, member), Value: value}
}

// Target returns the record of the partitions that a member shall own.
func (g ConsumerRecords) Target(member string, topics []ConsumerTopic) Record {
	value := appendList(consumerValue(), topics, appendConsumerTopic)
	return Record{Key: g.key(consumerTarget, member), Value: append(value, noTags)}
}

// Assignment returns the record of what a member owns. It must follow the record in which the last owner gave that up.
func (g ConsumerRecords) Assignment(member string, a ConsumerAssignment) Record {
	value := appendInt32(consumerValue(), a.Epoch)
	value = appendInt32(value, a.PreviousEpoch)
	value = append(value, byte(a.State))
	value = appendList(value, a.Assigned, appendConsumerTopic)
	value = appendList(value, a.Revoking, appendConsumerTopic)
	return Record{Key: g.key(consumerAssignment, member), Value: append(value, noTags)}
}

// Removal returns the tombstones of a member. A broker can't load them in another order.
func (g ConsumerRecords) Removal(member string) []Record {
	return []Record{{Key: g.key(consumerAssignment, member)}, {Key: g.key(consumerTarget, member)}, {Key: g.key(consumerMember, member)}}
}

// Pattern returns the record of the topics that a regular expression matches.
func (g ConsumerRecords) Pattern(pattern string, topics []string, at time.Time) Record {
	const metadataOffset = 0 // older than any of a broker, which therefore matches the topics again
	value := appendList(consumerValue(), topics, appendCompact)
	value = binary.BigEndian.AppendUint64(value, metadataOffset)
	value = binary.BigEndian.AppendUint64(value, uint64(at.UnixMilli()))
	return Record{Key: g.key(consumerPattern, pattern), Value: append(value, noTags)}
}

// PatternRemoval returns the tombstone of a regular expression.
func (g ConsumerRecords) PatternRemoval(pattern string) Record {
	return Record{Key: g.key(consumerPattern, pattern)}
}

// Replayable returns records with the tombstone of a group's assignment epoch before each tombstone of its epoch. A broker
// can't load the partition otherwise, even if the group has no such record anymore.
func Replayable(records []Record) []Record {
	all := make([]Record, 0, len(records))
	var previous int16
	for _, r := range records {
		typ, _ := prefix(r.Key)
		if typ == consumerEpoch && r.Value == nil && previous != consumerAssignmentEpoch {
			group, _, _ := GroupOf(r.Key)
			all = append(all, Record{Key: ConsumerRecords(group).key(consumerAssignmentEpoch)})
		}
		all = append(all, r)
		previous = typ
	}
	return all
}

func (g ConsumerRecords) key(typ uint16, names ...string) []byte {
	key := binary.BigEndian.AppendUint16(nil, typ)
	for _, name := range append([]string{string(g)}, names...) {
		key = binary.BigEndian.AppendUint16(key, uint16(len(name)))
		key = append(key, name...)
	}
	return key
}

// consumerValue returns the start of a value, which is version 0.
func consumerValue() []byte { return make([]byte, 2, 64) }

// noTags ends a struct without tagged fields.
const noTags = 0

// appendFirstTag ends a struct whose only tagged field has tag 0.
func appendFirstTag(dst, field []byte) []byte {
	dst = append(dst, 1, 0)
	dst = binary.AppendUvarint(dst, uint64(len(field)))
	return append(dst, field...)
}

func appendInt32(dst []byte, n int32) []byte { return binary.BigEndian.AppendUint32(dst, uint32(n)) }

func appendCompact(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s)+1)), s...)
}

// appendOptional encodes an empty string as null.
func appendOptional(dst []byte, s string) []byte {
	if s == "" {
		return append(dst, 0)
	}
	return appendCompact(dst, s)
}

func appendList[E any](dst []byte, list []E, appendOne func([]byte, E) []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)+1))
	for _, e := range list {
		dst = appendOne(dst, e)
	}
	return dst
}

func appendConsumerTopic(dst []byte, t ConsumerTopic) []byte {
	dst = append(dst, t.ID[:]...)
	dst = appendList(dst, t.Partitions, appendInt32)
	if t.Epochs == nil {
		return append(dst, noTags)
	}
	return appendFirstTag(dst, appendList(nil, t.Epochs, appendInt32))
}
