package protobuf

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Nothing proves that a payload has the schema in the user's file. So it gets these checks, where a library would cut a number
// or leave out a field.

// checkRange checks a number as the payload has it.
func (f *field) checkRange(v uint64) error {
	fits := true
	switch f.kind {
	case protoreflect.Int32Kind, protoreflect.EnumKind, protoreflect.Uint32Kind, protoreflect.BoolKind:
		fits = numberBits(f.kind, v) == v
	case protoreflect.Sint32Kind:
		fits = v <= math.MaxUint32
	default:
	}
	if !fits {
		return fmt.Errorf("field %s has %d, which is no %s", f.desc.FullName(), int64(v), f.kind)
	}
	return nil
}

func (p *plan) checkRequired(m message) error {
	required := p.desc.RequiredNumbers()
	if required.Len() == 0 {
		return nil
	}
	found := 0
	for len(m) > 0 && m[0].slot != unknownSlot {
		var values []occurrence
		values, m = m.cut()
		if p.fields[values[0].rank].desc.Cardinality() == protoreflect.Required {
			found++
		}
	}
	if found < required.Len() {
		return fmt.Errorf("%s lacks a required field", p)
	}
	return nil
}
