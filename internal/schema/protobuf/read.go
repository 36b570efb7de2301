package protobuf

import (
	"encoding/binary"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"klogfs/internal/schema"
)

const (
	// maxMessages is the most messages in a payload, or in the descriptors of a schema.
	maxMessages = schema.MaxValues / 4
	// maxLevels is how deep messages may be nested. A Struct takes three levels for one level of JSON.
	maxLevels = 3 * (schema.MaxDepth + 1)
	// rivalsPerValue is how many members of a oneof count as one value.
	rivalsPerValue = 64
)

// A limitError says that a payload is too large to decode. It may be valid.
type limitError struct{ error }

func (e limitError) Unwrap() error { return e.error }

// A reader checks the messages in data, and lists their values. The limits apply to all messages that it reads.
type reader struct {
	data []byte
	// pending has the values of the messages that have begun. When one ends, its values move to done.
	pending, done    []occurrence
	values, messages int    // how many were read
	anyBytes         int    // how many more bytes may be unpacked from messages of type Any
	notUTF8          *field // the first one with a string that it must not have
	isStrict         bool   // see strict.go
}

// read reads the message in data[from:to]. It returns a limitError if there is too much in it.
func (r *reader) read(p *plan, from, to int) (message, error) {
	r.pending, r.notUTF8 = r.pending[:0], nil
	if _, err := r.readFields(p, r.data[:to], from, 0, 1); err != nil {
		return nil, err
	}
	if r.notUTF8 != nil {
		return nil, fmt.Errorf("field %s contains invalid UTF-8", r.notUTF8.desc.FullName())
	}
	return r.content(occurrence{bits: r.finish(0)}), nil
}

// finish makes a message of the pending values from an index on, and returns its span.
func (r *reader) finish(first int) uint64 {
	from, m := len(r.done), message(r.pending[first:])
	m.sort()
	if len(m) > cap(r.done)-from {
		r.done = slices.Grow(r.done, from+len(m)) // as in add
	}
	r.done = append(r.done, m...)
	r.pending = r.pending[:first]
	return spanBits(from, len(r.done))
}

// add adds a pending value. It doubles the capacity, because the small steps of append make much garbage.
func (r *reader) add(v occurrence) {
	if len(r.pending) == cap(r.pending) {
		r.pending = append(make([]occurrence, 0, 2*len(r.pending)), r.pending...)
	}
	r.pending = append(r.pending, v)
}

// unknownGroup is the plan of a group that the schema doesn't have.
var unknownGroup = new(plan)

// readFields reads b from a position to its end, or to the end of the group if that isn't 0. It returns the next position.
func (r *reader) readFields(p *plan, b []byte, at int, group protowire.Number, level int) (_ int, err error) {
	if level > maxLevels {
		return 0, limitError{schema.ErrTooDeep}
	}
	if r.messages++; r.messages > maxMessages {
		return 0, limitError{fmt.Errorf("it has more than %d messages", maxMessages)}
	}
	for at < len(b) {
		tag, n := uint64(b[at]), 1
		if tag >= 0x80 {
			tag, n = protowire.ConsumeVarint(b[at:])
		}
		number, wire := protowire.DecodeTag(tag)
		if n < 0 || !number.IsValid() || wire > protowire.Fixed32Type || wire == protowire.EndGroupType && number != group {
			return 0, fmt.Errorf("%s has a tag that is not valid", p)
		}
		switch f := p.find(number); {
		case wire == protowire.EndGroupType:
			return at + n, nil
		case f != nil && f.wire == wire:
			at, err = r.readValue(p, f, b, at+n, level)
		case f != nil && f.repeated && f.message == nil && wire == protowire.BytesType:
			at, err = r.readPacked(p, f, b, at+n)
		default:
			at, err = r.readUnknown(p, b, at, level)
		}
		if err != nil {
			return 0, err
		}
		if r.values++; r.values > schema.MaxValues {
			return 0, limitError{schema.ErrTooManyValues}
		}
	}
	if group != 0 {
		return 0, fmt.Errorf("%s has no end", p)
	}
	return at, nil
}

// readValue reads the value at a position, and returns the next position.
func (r *reader) readValue(p *plan, f *field, b []byte, at, level int) (next int, err error) {
	r.values += f.rivals / rivalsPerValue
	first, bits := len(r.pending), uint64(0)
	switch f.wire {
	case protowire.StartGroupType:
		next, err = r.readFields(f.message, b, at, f.number, level+1)
	case protowire.BytesType:
		if at, next = delimit(b, at); next < 0 {
			return 0, p.damaged(f.number)
		}
		if bits = spanBits(at, next); f.message != nil {
			_, err = r.readFields(f.message, b[:next], at, 0, level+1)
		} else if f.onlyUTF8 && r.notUTF8 == nil && !utf8.Valid(b[at:next]) {
			r.notUTF8 = f
		}
	default:
		v, n := consumeNumber(f.wire, b[at:])
		if n < 0 {
			return 0, p.damaged(f.number)
		}
		bits, next = numberBits(f.kind, v), at+n
		if r.isStrict {
			err = f.checkRange(v)
		}
	}
	if err != nil {
		return 0, err
	}
	if f.message != nil {
		bits = r.finish(first)
	}
	r.add(occurrence{f.rank, f.slot, bits})
	return next, nil
}

// readPacked is like readValue for packed numbers. It reads them only up to the limit.
func (r *reader) readPacked(p *plan, f *field, b []byte, at int) (int, error) {
	at, next := delimit(b, at)
	if next < 0 {
		return 0, p.damaged(f.number)
	}
	for ; at < next && r.values <= schema.MaxValues; r.values++ {
		v, n := consumeNumber(f.wire, b[at:next])
		if n < 0 {
			return 0, p.damaged(f.number)
		}
		if r.isStrict {
			if err := f.checkRange(v); err != nil {
				return 0, err
			}
		}
		r.add(occurrence{f.rank, f.slot, numberBits(f.kind, v)})
		at += n
	}
	return next, nil
}

// readUnknown is like readValue for a field that the plan doesn't have, or has with another wire type. It begins at the tag.
func (r *reader) readUnknown(p *plan, b []byte, at, level int) (next int, err error) {
	number, wire, n := protowire.ConsumeTag(b[at:])
	first, start := len(r.pending), at+n
	if p.isEntry { // a map has no place to show it
		return 0, fmt.Errorf("field %d of %s is neither its key nor its value", number, p)
	}
	if wire == protowire.StartGroupType {
		next, err = r.readFields(unknownGroup, b, start, number, level+1)
	} else if n = protowire.ConsumeFieldValue(number, wire, b[start:]); n < 0 {
		err = p.damaged(number)
	} else {
		next = start + n
	}
	r.pending = r.pending[:first]
	r.add(occurrence{unknownSlot, unknownSlot, spanBits(at, next)})
	return next, err
}

// delimit returns where the bytes begin and end whose length is at a position. The end is negative if they are damaged.
func delimit(b []byte, at int) (from, to int) {
	size, n := binary.Uvarint(b[at:])
	if from = at + n; n <= 0 || size > uint64(len(b)-from) {
		return 0, -1
	}
	return from, from + int(size)
}

// consumeNumber returns the number at the start of b, and its size. That is negative if the number is damaged.
func consumeNumber(wire protowire.Type, b []byte) (v uint64, size int) {
	switch {
	case wire == protowire.Fixed32Type:
		v, size := protowire.ConsumeFixed32(b)
		return uint64(v), size
	case wire == protowire.Fixed64Type:
		return protowire.ConsumeFixed64(b)
	case len(b) > 0 && b[0] < 0x80:
		return uint64(b[0]), 1
	}
	return protowire.ConsumeVarint(b)
}

func (p *plan) damaged(number protowire.Number) error {
	return fmt.Errorf("field %d of %s is truncated or damaged", number, p)
}

// String names the message in errors.
func (p *plan) String() string {
	if p == unknownGroup {
		return "an unknown group"
	}
	return fmt.Sprintf("message %.100s", p.desc.FullName())
}
