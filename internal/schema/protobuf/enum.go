package protobuf

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// An enum has the values of an enum type, sorted by number.
type enum []enumValue

type enumValue struct {
	number int64
	text   schema.Literal
}

func newEnum(desc protoreflect.EnumDescriptor) enum {
	e := make(enum, desc.Values().Len())
	for i := range e {
		v := desc.Values().Get(i)
		e[i] = enumValue{int64(v.Number()), schema.NewLiteral(`"` + writtenName(v) + `"`)}
		if desc.FullName() == "google.protobuf.NullValue" {
			e[i].text = schema.NewLiteral("null")
		}
	}
	slices.SortFunc(e, func(a, b enumValue) int { return cmp.Compare(a.number, b.number) })
	return e
}

// write writes the name of a number, or the number if it has none.
func (e enum) write(w *schema.Writer, n int64) {
	if n >= 0 && n < int64(len(e)) && e[n].number == n {
		w.Literal(&e[n].text)
	} else if i, ok := slices.BinarySearchFunc(e, n, func(v enumValue, n int64) int { return cmp.Compare(v.number, n) }); ok {
		w.Literal(&e[i].text)
	} else {
		w.Int(n)
	}
}
