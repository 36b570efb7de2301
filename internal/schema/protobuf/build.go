package protobuf

import (
	"encoding/binary"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// A builder appends one value as a message. After an error, out and members have leftovers.
type builder struct {
	decoder *decoder
	out     []byte
	members []member // of the messages that have begun
	// text and variant get what check decodes.
	text    schema.Writer
	variant schema.Variant
}

var builders = sync.Pool{New: func() any { return new(builder) }}

// release returns b to the pool, unless a large value has made it grow.
func (b *builder) release() {
	const mostMembers, mostText = 1 << 10, 1 << 20
	if cap(b.members) <= mostMembers && cap(b.text.B) <= mostText {
		clear(b.members[:cap(b.members)]) // they would keep the input and the plans alive
		b.decoder, b.out, b.members = nil, nil, b.members[:0]
		builders.Put(b)
	}
}

// message appends the fields of a message.
func (b *builder) message(p *plan, v *value.Value) error {
	if p.form != nil {
		return p.form(b, p, v)
	}
	return b.object(p, v)
}

// field appends a field with its tags. It leaves out a default that has no presence.
func (b *builder) field(f *field, v *value.Value) error {
	switch {
	case f.isMap:
		return b.entries(f, v)
	case f.repeated:
		return b.list(f, v)
	}
	return b.single(f, v, f.presence)
}

// single appends a tag and one value.
func (b *builder) single(f *field, v *value.Value, keepDefault bool) error {
	if f.wire == protowire.StartGroupType {
		b.out = protowire.AppendTag(b.out, f.number, protowire.StartGroupType)
		err := b.message(f.message, v)
		b.out = protowire.AppendTag(b.out, f.number, protowire.EndGroupType)
		return err
	}
	if f.wire != protowire.BytesType {
		bits, err := parseNumber(f, v)
		if keepDefault || bits != f.unset {
			b.number(f, bits)
		}
		return err
	}
	s := b.begin(f)
	var err error
	if f.message != nil {
		err = b.message(f.message, v)
	} else {
		b.out, err = appendText(b.out, f, v)
	}
	b.end(s, keepDefault)
	return err
}

func (b *builder) number(f *field, bits uint64) {
	b.out = appendNumber(protowire.AppendTag(b.out, f.number, f.wire), f, bits)
}

func (b *builder) list(f *field, v *value.Value) error {
	if v.Kind != value.Array {
		return v.Expected("an array")
	} else if f.packed {
		return b.packed(f, v)
	}
	for i := range v.Children {
		if err := b.single(f, &v.Children[i], true); err != nil {
			return value.InElement(i, err)
		}
	}
	return nil
}

func (b *builder) packed(f *field, v *value.Value) error {
	s := b.begin(f)
	for i := range v.Children {
		bits, err := parseNumber(f, &v.Children[i])
		if err != nil {
			return value.InElement(i, err)
		}
		b.out = appendNumber(b.out, f, bits)
	}
	b.end(s, false)
	return nil
}

// entries appends a map in the order of the input. The official libraries write both key and value even if they are defaults.
func (b *builder) entries(f *field, v *value.Value) error {
	if v.Kind != value.Object {
		return v.Expected("an object")
	}
	for i := range v.Children {
		element, s := &v.Children[i], b.begin(f)
		err := b.key(f.message.fields[0], element.Name)
		if err == nil {
			err = b.single(f.message.fields[1], element, true)
		}
		if err != nil {
			return value.InMember(string(element.Name), err)
		}
		b.end(s, true)
	}
	return nil
}

func (b *builder) key(f *field, name []byte) error {
	if f.wire == protowire.BytesType {
		b.bytes(f, name)
		return nil
	}
	bits, err := parseKey(f, name)
	b.number(f, bits)
	return err
}

func (b *builder) bytes(f *field, content []byte) {
	b.out = protowire.AppendBytes(protowire.AppendTag(b.out, f.number, protowire.BytesType), content)
}

// A section is a field whose length isn't known yet. It has positions in builder.out.
type section struct{ tag, content int }

// begin appends a tag, and one byte for the length, which is enough for most.
func (b *builder) begin(f *field) section {
	tag := len(b.out)
	b.out = append(protowire.AppendTag(b.out, f.number, protowire.BytesType), 0)
	return section{tag, len(b.out)}
}

// end sets the length of a section.
func (b *builder) end(s section, keepEmpty bool) {
	switch size := len(b.out) - s.content; {
	case size == 0 && !keepEmpty:
		b.out = b.out[:s.tag]
	case size < 0x80:
		b.out[s.content-1] = byte(size)
	default:
		var length [binary.MaxVarintLen64]byte
		b.out = slices.Replace(b.out, s.content-1, s.content, binary.AppendUvarint(length[:0], uint64(size))...)
	}
}
