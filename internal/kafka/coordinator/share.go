package coordinator

import (
	"encoding/binary"
	"slices"
)

// Types of the records of __consumer_offsets that a share group has even without members: its epoch, the epoch of its
// assignment, and the partitions that have a state in __share_group_state.
var shareGroupTypes = []int16{11, 12, 15}

// ShareGroupOf returns the name of the share group that a record of __consumer_offsets describes. It returns false for
// the records of its members, and for those of other groups.
func ShareGroupOf(key []byte) (string, bool) {
	var k struct {
		Group string `json:"groupId"`
	}
	typ, ok := prefix(key)
	ok = ok && slices.Contains(shareGroupTypes, typ) && unmarshal(recordKind{topic: offsets, typ: typ}, key[2:], &k)
	return k.Group, ok
}

// SharePartition is a partition that a share group reads.
type SharePartition struct {
	Group     string `json:"groupId"`
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
}

// ShareState is a record of __share_group_state (ShareSnapshotValue, ShareUpdateValue).
type ShareState struct {
	SharePartition `json:"-"`
	// Update is set if the record only changes the last snapshot.
	Update bool `json:"-"`
	// Tombstone is set if the state was deleted.
	Tombstone bool `json:"-"`

	SnapshotEpoch   int32        `json:"snapshotEpoch"`
	StateEpoch      int32        `json:"stateEpoch"`
	LeaderEpoch     int32        `json:"leaderEpoch"`
	StartOffset     int64        `json:"startOffset"`
	CreateTimestamp int64        `json:"createTimestamp"`
	WriteTimestamp  int64        `json:"writeTimestamp"`
	Batches         []ShareBatch `json:"stateBatches"`
	// DeliveryCompleteCount is the number of offsets from the start offset on that need no more delivery. It is nil
	// before Kafka 4.2. Without it, a broker shows no lag.
	DeliveryCompleteCount *int32 `json:"deliveryCompleteCount,omitempty"`
}

// ShareBatch says whether some records were delivered.
type ShareBatch struct {
	FirstOffset   int64 `json:"firstOffset"`
	LastOffset    int64 `json:"lastOffset"`
	DeliveryState int8  `json:"deliveryState"`
	DeliveryCount int16 `json:"deliveryCount"`
}

// IsComplete reports whether the records are acknowledged or archived, and so are never delivered again.
func (b ShareBatch) IsComplete() bool {
	const acknowledged, archived = 2, 4
	return b.DeliveryState == acknowledged || b.DeliveryState == archived
}

// shareUpdate is the type of a record that isn't a snapshot.
const shareUpdate = 1

// ParseShareState decodes a record of __share_group_state. It returns false if the record is invalid.
func ParseShareState(key, value []byte) (s ShareState, ok bool) {
	typ, ok := prefix(key)
	if !ok || !unmarshal(recordKind{topic: shares, typ: typ}, key[2:], &s.SharePartition) {
		return s, false
	}
	if s.Update, s.Tombstone = typ == shareUpdate, value == nil; s.Tombstone {
		return s, true
	}
	version, ok := prefix(value)
	ok = ok && unmarshal(recordKind{shares, typ, true, version}, value[2:], &s)
	return s, ok
}

// Encode returns the key and the value of a record that isn't a tombstone.
func (s *ShareState) Encode() (key, value []byte, err error) {
	typ := int16(0)
	if s.Update {
		typ = shareUpdate
	}
	if key, err = marshal(binary.BigEndian.AppendUint16(nil, uint16(typ)), recordKind{topic: shares, typ: typ}, s.SharePartition); err != nil {
		return nil, nil, err
	}
	value, err = marshal([]byte{0, 0}, recordKind{shares, typ, true, 0}, s)
	return key, value, err
}
