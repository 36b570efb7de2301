package protobuf

import (
	"cmp"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// An occurrence is one value of a field in a payload, or one number of a packed field. It has no pointers, so that the
// garbage collector can ignore it.
type occurrence struct {
	rank, slot int32 // of its field
	// bits has a number, or a span: of reader.done for a message, and of reader.data for strings, bytes and unknown fields.
	bits uint64
}

// unknownSlot is the slot and the rank of the fields that a plan doesn't have.
const unknownSlot = math.MaxInt32

func spanBits(from, to int) uint64 { return uint64(from)<<32 | uint64(to) }

func (v occurrence) span() (from, to int) { return int(v.bits >> 32), int(uint32(v.bits)) }

// numberBits returns the bits of a number that is encoded as v. A signed integer is extended to 64 bits.
func numberBits(kind protoreflect.Kind, v uint64) uint64 {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return uint64(int32(v))
	case protoreflect.Uint32Kind:
		return uint64(uint32(v))
	case protoreflect.Sint32Kind:
		return uint64(protowire.DecodeZigZag(uint64(uint32(v))))
	case protoreflect.Sint64Kind:
		return uint64(protowire.DecodeZigZag(v))
	case protoreflect.BoolKind:
		return min(v, 1)
	default:
		return v
	}
}

// isZero reports whether a number is 0, or a string is empty.
func (v occurrence) isZero(f *field) bool {
	if from, to := v.span(); f.wire == protowire.BytesType {
		return from == to
	}
	return v.bits == 0
}

// A message has the values of a message, sorted by slot. Those with the same slot are in the order of the payload.
type message []occurrence

func (m message) sort() {
	for i := 1; i < len(m); i++ {
		if m[i].slot < m[i-1].slot { // most serializers write the fields in order
			slices.SortStableFunc(m, func(a, b occurrence) int { return cmp.Compare(a.slot, b.slot) })
			return
		}
	}
}

func (m message) hasUnknown() bool { return len(m) > 0 && m[len(m)-1].slot == unknownSlot }

// cut returns the values in the first slot, which are all of one field, and the other slots. A member of a oneof clears
// the others, so it leaves out all values up to the last one of another member. m must not be empty.
func (m message) cut() (values []occurrence, rest message) {
	from, to := 0, 1
	for ; to < len(m) && m[to].slot == m[0].slot; to++ {
		if m[to].rank != m[from].rank {
			from = to
		}
	}
	return m[from:to], m[to:]
}

// valuesOf returns the values of a field.
func (m message) valuesOf(f *field) []occurrence {
	for len(m) > 0 {
		var values []occurrence
		if values, m = m.cut(); values[0].rank == f.rank {
			return values
		}
	}
	return nil
}

// last returns the value that counts for a field that is neither repeated nor a message.
func (f *field) last(values []occurrence) occurrence {
	if len(values) == 0 {
		return occurrence{bits: f.unset}
	}
	return values[len(values)-1]
}

// bytes returns a part of the payload.
func (r *reader) bytes(v occurrence) []byte {
	from, to := v.span()
	return r.data[from:to]
}

// content returns the message that is a value.
func (r *reader) content(v occurrence) message {
	from, to := v.span()
	return r.done[from:to]
}

// merge returns the message that the values of a field make together.
func (r *reader) merge(values []occurrence) message {
	if len(values) == 1 {
		return r.content(values[0])
	}
	var m message
	for _, v := range values {
		m = append(m, r.content(v)...)
	}
	m.sort()
	return m
}
