package batch

import (
	"encoding/binary"
	"fmt"
)

// ControlType is the type of a control record
// (org.apache.kafka.common.record.ControlRecordType).
type ControlType int16

// The types of control records. ControlAbort and ControlCommit end a transaction of the
// batch's producer. The other ones occur in Raft logs.
const (
	ControlAbort ControlType = iota
	ControlCommit
	ControlLeaderChange
	ControlSnapshotHeader
	ControlSnapshotFooter
	ControlKRaftVersion
	ControlKRaftVoters

	// ControlUnknown stands for types that this package doesn't know. Readers must skip
	// such records.
	ControlUnknown ControlType = -1
)

var controlNames = [...]string{
	"ABORT", "COMMIT", "LEADER_CHANGE", "SNAPSHOT_HEADER", "SNAPSHOT_FOOTER", "KRAFT_VERSION", "KRAFT_VOTERS",
}

// String returns the type's name in Kafka.
func (t ControlType) String() string {
	if t < 0 || int(t) >= len(controlNames) {
		return "UNKNOWN"
	}
	return controlNames[t]
}

// EndTxn reports whether the record ends a transaction.
func (t ControlType) EndTxn() bool { return t == ControlAbort || t == ControlCommit }

// Key returns the key of a control record of this type.
func (t ControlType) Key() []byte { return binary.BigEndian.AppendUint16([]byte{0, 0}, uint16(t)) }

// ParseControl decodes the key of a control record: a version and a type. Later versions
// are read like the first one. It returns ErrTruncated if the key is too short, and
// ErrMagic if the version is negative.
func ParseControl(key []byte) (ControlType, error) {
	const size = 4
	if len(key) < size {
		return ControlUnknown, fmt.Errorf("control record key: %w", ErrTruncated)
	}
	if version := int16(binary.BigEndian.Uint16(key)); version < 0 {
		return ControlUnknown, fmt.Errorf("control record version %d: %w", version, ErrMagic)
	}
	t := ControlType(binary.BigEndian.Uint16(key[2:]))
	if t < 0 || int(t) >= len(controlNames) {
		return ControlUnknown, nil
	}
	return t, nil
}
