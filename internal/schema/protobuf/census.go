package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

const (
	// maxMessages is the most messages in a payload. Each takes about 450 bytes, far more than other values do.
	maxMessages = schema.MaxValues / 4
	// maxLevels is how deep messages may be nested. A Struct takes three levels for one level of JSON.
	maxLevels = 3 * (schema.MaxDepth + 1)
	// rivalsPerValue is how many members of a oneof count as one value. Setting one member clears each of the others.
	rivalsPerValue = 64
)

// A limitError says that a payload is too large to decode. It may be valid.
type limitError struct{ error }

func (e limitError) Unwrap() error { return e.error }

// A census counts what a payload contains before the library allocates memory for it. It also says where a payload is
// damaged, which the library doesn't.
type census struct{ values, messages int }

// check adds a message to the counts. It returns a limitError if they are too high.
func (c *census) check(p *plan, b []byte) error {
	_, err := c.message(p, b, 0, 1)
	return err
}

// unknownGroup is the plan of a group that the schema doesn't have.
var unknownGroup = new(plan)

// message counts the fields in b, up to the end of the group if that isn't 0, and returns what follows.
func (c *census) message(p *plan, b []byte, group protowire.Number, level int) ([]byte, error) {
	if level > maxLevels {
		return nil, limitError{schema.ErrTooDeep}
	}
	if c.messages++; c.messages > maxMessages {
		return nil, limitError{fmt.Errorf("it has more than %d messages", maxMessages)}
	}
	for len(b) > 0 {
		number, wire, n := protowire.ConsumeTag(b)
		if n < 0 || !number.IsValid() || wire > protowire.Fixed32Type || wire == protowire.EndGroupType && number != group {
			return nil, fmt.Errorf("%s has a tag that is not valid", p)
		}
		if wire == protowire.EndGroupType {
			return b[n:], nil
		}
		var err error
		if b, err = c.field(p, number, wire, b[n:], level); err != nil {
			return nil, err
		}
		if c.values++; c.values > schema.MaxValues {
			return nil, limitError{schema.ErrTooManyValues}
		}
	}
	if group != 0 {
		return nil, fmt.Errorf("%s has no end", p)
	}
	return nil, nil
}

// field counts the value at the start of b, and returns what follows.
func (c *census) field(p *plan, number protowire.Number, wire protowire.Type, b []byte, level int) ([]byte, error) {
	f := p.byNumber[number]
	packed := f != nil && f.repeated && f.message == nil && wire == protowire.BytesType && wireTypes[f.kind] != wire
	switch {
	case f != nil && (packed || wireTypes[f.kind] == wire):
		c.values += f.rivals / rivalsPerValue
	case p != unknownGroup && p.desc.IsMapEntry(): // the library would drop the field, or panic
		return nil, fmt.Errorf("field %d of %s is neither its key nor its value", number, p)
	default:
		f = &field{message: unknownGroup}
	}
	if wire == protowire.StartGroupType {
		return c.message(f.message, b, number, level+1)
	}
	n := protowire.ConsumeFieldValue(number, wire, b)
	var content []byte
	if wire == protowire.BytesType {
		content, _ = protowire.ConsumeBytes(b)
	}
	if n < 0 || packed && !c.packed(wireTypes[f.kind], content) {
		return nil, fmt.Errorf("field %d of %s is truncated or damaged", number, p)
	}
	if f.kind == protoreflect.MessageKind {
		_, err := c.message(f.message, content, 0, level+1)
		return b[n:], err
	}
	return b[n:], nil
}

// packed counts numbers up to the limit, and reports whether they are intact.
func (c *census) packed(wire protowire.Type, b []byte) bool {
	for ; len(b) > 0 && c.values <= schema.MaxValues; c.values++ {
		n := protowire.ConsumeFieldValue(0, wire, b)
		if n < 0 {
			return false
		}
		b = b[n:]
	}
	return true
}

// wireTypes leaves out the varints, whose type is 0.
var wireTypes = [protoreflect.Sint64Kind + 1]protowire.Type{
	protoreflect.Fixed32Kind: protowire.Fixed32Type, protoreflect.Fixed64Kind: protowire.Fixed64Type,
	protoreflect.Sfixed32Kind: protowire.Fixed32Type, protoreflect.Sfixed64Kind: protowire.Fixed64Type,
	protoreflect.FloatKind: protowire.Fixed32Type, protoreflect.DoubleKind: protowire.Fixed64Type,
	protoreflect.StringKind: protowire.BytesType, protoreflect.BytesKind: protowire.BytesType,
	protoreflect.MessageKind: protowire.BytesType, protoreflect.GroupKind: protowire.StartGroupType,
}

// String names the message in errors.
func (p *plan) String() string {
	if p == unknownGroup {
		return "an unknown group"
	}
	return fmt.Sprintf("message %.100s", p.desc.FullName())
}
