package coordinator

import (
	"encoding/binary"
	"math"
	"unicode/utf16"
)

// Types and versions of the key and the value of a commit, as Kafka 4.4 writes them
// (OffsetCommitKey, OffsetCommitValue).
const (
	commitKeyType      = 1
	commitValueVersion = 4
	withExpiry         = 1
	// withEpoch is the first version of a value with a leader epoch, flexible the first one
	// with compact strings and tagged fields.
	withEpoch = 3
	flexible  = 4
)

// MaxGroupLength is the maximum length of a group name in bytes.
const MaxGroupLength = math.MaxInt16

// OffsetCommit is an offset that a group has committed for a partition.
type OffsetCommit struct {
	Group, Topic string
	Partition    int32
	// Offset is the next offset that the group will read.
	Offset int64
	// LeaderEpoch is the leader epoch of the last record read, or −1 if it is unknown.
	LeaderEpoch int32
	Metadata    string
	// CommitTimestamp is in milliseconds since 1970.
	CommitTimestamp int64
	// TopicID is the ID of the topic, or zero if it is unknown.
	TopicID [16]byte
	// Tombstone is set if the offset was deleted.
	Tombstone bool
}

// Key returns the key of the commit's record. Group must not be longer than MaxGroupLength.
func (c *OffsetCommit) Key() []byte {
	b := binary.BigEndian.AppendUint16(nil, commitKeyType)
	b = appendName(b, c.Group)
	b = appendName(b, c.Topic)
	return binary.BigEndian.AppendUint32(b, uint32(c.Partition))
}

// Value returns the value of the commit's record, or nil for a tombstone.
func (c *OffsetCommit) Value() []byte {
	if c.Tombstone {
		return nil
	}
	b := binary.BigEndian.AppendUint16(nil, commitValueVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(c.Offset))
	b = binary.BigEndian.AppendUint32(b, uint32(c.LeaderEpoch))
	b = binary.AppendUvarint(b, uint64(len(c.Metadata))+1)
	b = append(b, c.Metadata...)
	b = binary.BigEndian.AppendUint64(b, uint64(c.CommitTimestamp))
	if c.TopicID == [16]byte{} {
		return append(b, 0)
	}
	b = append(b, 1, 0, byte(len(c.TopicID))) // one tagged field: tag 0, its length
	return append(b, c.TopicID[:]...)
}

// LastingValue is like Value, but a broker never lets the offset expire. Only version 1 of the value has a time of
// expiry. It has neither the leader epoch nor the topic ID. The commit must not be a tombstone.
func (c *OffsetCommit) LastingValue() []byte {
	b := binary.BigEndian.AppendUint16(nil, withExpiry)
	b = binary.BigEndian.AppendUint64(b, uint64(c.Offset))
	b = appendName(b, c.Metadata)
	b = binary.BigEndian.AppendUint64(b, uint64(c.CommitTimestamp))
	return binary.BigEndian.AppendUint64(b, math.MaxInt64)
}

func appendName(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// IsCommitKey reports whether a key of __consumer_offsets has the type of a commit.
func IsCommitKey(key []byte) bool {
	typ, ok := prefix(key)
	return ok && (typ == 0 || typ == commitKeyType)
}

// ParseOffsetCommit decodes a record of __consumer_offsets. It returns false if the record
// is not a commit, or if it is invalid. A nil value is a tombstone.
func ParseOffsetCommit(key, value []byte) (OffsetCommit, bool) {
	if !IsCommitKey(key) {
		return OffsetCommit{}, false
	}
	typ, _ := prefix(key)
	r := reader{b: key[2:]}
	text := &field{kind: kindString}
	c := OffsetCommit{Group: r.string(text), Topic: r.string(text), Partition: int32(r.int(4, false)), LeaderEpoch: -1, Tombstone: value == nil}
	if value == nil {
		return c, !r.bad
	}
	version, ok := prefix(value)
	schema := schemas()[recordKind{offsets, typ, true, version}]
	if !ok || r.bad || schema == nil {
		return OffsetCommit{}, false
	}
	r = reader{b: value[2:]}
	whole := r
	schema.skip(&whole) // checks all fields
	c.Offset = r.int(8, false)
	if version >= withEpoch {
		c.LeaderEpoch = int32(r.int(4, false))
	}
	c.Metadata = r.string(&field{kind: kindString, compact: version >= flexible})
	c.CommitTimestamp = r.int(8, false)
	if version >= flexible {
		c.TopicID = r.topicID()
	}
	return c, !r.bad && !whole.bad
}

func (r *reader) string(f *field) string { return string(r.take(r.length(f))) }

// topicID decodes the tagged fields of a commit's value. Field 0 is the topic ID.
func (r *reader) topicID() (id [16]byte) {
	for n := r.uvarint(); n > 0 && !r.bad; n-- {
		tag, size := r.uvarint(), r.uvarint()
		if tag != 0 {
			r.take(size)
			continue
		}
		copy(id[:], r.take(len(id))) // Kafka ignores size, too
	}
	return id
}

// PartitionFor returns the number of the partition, out of n, for the commits of a group. It
// depends on Java's hash of the name (GroupCoordinatorService.partitionFor).
func PartitionFor(group string, n int32) int32 {
	var hash int32
	for _, unit := range utf16.Encode([]rune(group)) {
		hash = 31*hash + int32(unit)
	}
	if hash < 0 {
		hash = -hash
	}
	return max(hash, 0) % n // -math.MinInt32 is negative, too
}
