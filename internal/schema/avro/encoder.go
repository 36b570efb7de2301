package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// CompileEncoder returns an encoder for an Avro schema. It accepts the same schemas as Compile.
func CompileEncoder(s *schema.Schema) (_ schema.Encoder, err error) {
	defer recoverTo(&err, "encoder")
	p := parser{named: map[fullName]*node{}, forEncoder: true}
	root, err := p.parse(s)
	if err != nil {
		return nil, err
	}
	d, err := newDecoder(&p, root)
	if err != nil {
		return nil, err
	}
	const perType = 150 // for the indexes
	e := &encoder{root: root, decoder: d, memory: d.Memory() + perType*int64(p.types)}
	for _, n := range p.used {
		e.hasDebezium = e.hasDebezium || n.debezium != nil
		e.memory += memoryOf(n.defaults)
		if n.kind == kindUnion {
			n.names = branchNames(n)
			n.index = indexBranches(n, n.names)
			for _, name := range n.names {
				e.memory += int64(len(name))
			}
		} else if len(n.names) > 0 {
			n.index = indexNames(n.names)
		}
	}
	return e, nil
}

// memoryOf returns about how many bytes parsed JSON takes.
func memoryOf(v any) (size int64) {
	const perValue, perMap = 40, 350
	switch v := v.(type) {
	case string:
		size = int64(len(v))
	case json.Number:
		size = int64(len(v))
	case []any:
		for _, element := range v {
			size += memoryOf(element)
		}
	case map[string]any:
		size = perMap
		for name, member := range v {
			size += perValue + int64(len(name)) + memoryOf(member)
		}
	}
	return perValue + size
}

type encoder struct {
	root        *node
	decoder     schema.Decoder
	hasDebezium bool
	memory      int64
}

// Memory implements schema.Encoder.
func (e *encoder) Memory() int64 { return e.memory }

// IsString implements schema.StringTeller. The symbols of an enum are strings too.
func (e *encoder) IsString() bool {
	types := []*node{e.root}
	if e.root.kind == kindUnion {
		types = e.root.children
	}
	isString := func(n *node) bool { return n.kind == kindString || n.kind == kindEnum }
	isOther := func(n *node) bool { return n.kind != kindNull && !isString(n) }
	return slices.ContainsFunc(types, isString) && !slices.ContainsFunc(types, isOther)
}

var builders = sync.Pool{New: func() any { return new(builder) }}

// Encode implements schema.Encoder.
func (e *encoder) Encode(dst []byte, v *value.Value, variant schema.Variant) (out []byte, err error) {
	out = dst
	defer recoverTo(&err, "encoder")
	if variant.Message != "" && variant.Message != e.root.typeName() {
		return dst, fmt.Errorf(`the Avro schema doesn't define the message %s at its top; correct or remove "message"`, quoteLong(variant.Message))
	}
	b := builders.Get().(*builder)
	b.out, b.start = dst, len(dst)
	if err = e.encode(b, v, variant); err == nil {
		out = b.out
	} else if _, ok := errors.AsType[*value.PathError](err); !ok {
		err = &value.PathError{Err: err}
	}
	b.release()
	return out, err
}

func (e *encoder) encode(b *builder, v *value.Value, variant schema.Variant) (err error) {
	if b.pins, err = findPins(v, variant.Branches); err != nil {
		return err
	}
	b.avroJSON = variant.AvroJSON
	if e.root.isRaw { // see rawDecoder
		b.out, err = b.appendBytes(b.out, e.root, v)
	} else {
		err = b.add(e.root, v)
	}
	if err == nil && !b.avroJSON {
		err = b.clues.check(v)
	}
	if b.fatal != nil {
		return b.fatal
	} else if err != nil {
		return err
	}
	if err := b.pins.checkUsed(); err != nil {
		return err
	}
	if err := e.check(b, false); err != nil || !e.hasDebezium {
		return err
	}
	return e.check(b, true)
}

// check decodes the result. That applies all limits of the decoder, of which that of the JSON depends on each digit.
func (e *encoder) check(b *builder, debezium bool) error {
	p, w := schema.Payload{Data: b.out[b.start:]}, &b.checker
	if len(p.Data) > schema.MaxPayload {
		return errTooLarge
	}
	b.variant.Branches = slices.Delete(b.variant.Branches, 0, len(b.variant.Branches))
	w.Reset(w.B[:0], len(p.Data))
	w.Variant, w.Debezium = &b.variant, debezium
	if err := e.decoder.Decode(w, p); err != nil {
		return unreadable(err)
	}
	return nil
}
