package protobuf

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// entries writes a map, sorted by key. Of entries with the same key, the last one counts.
func (r *renderer) entries(entry *plan, values []occurrence) error {
	key, element := entry.fields[0], entry.fields[1]
	type keyed struct {
		key   occurrence
		index int
	}
	sorted := make([]keyed, len(values))
	for i, v := range values {
		sorted[i] = keyed{key.last(r.content(v).valuesOf(key)), i}
		if key.kind == protoreflect.StringKind && !utf8.Valid(r.bytes(sorted[i].key)) {
			return fmt.Errorf("a key in %s is not valid UTF-8", entry)
		}
	}
	slices.SortFunc(sorted, func(a, b keyed) int { return cmp.Or(r.compareKeys(key, a.key, b.key), b.index-a.index) })
	sorted = slices.CompactFunc(sorted, func(a, b keyed) bool { return r.compareKeys(key, a.key, b.key) == 0 })
	if err := r.open('{'); err != nil {
		return err
	}
	for _, e := range sorted {
		r.comma()
		if err := r.mapKey(key, e.key); err != nil {
			return err
		}
		r.w.Raw(":")
		if err := r.field(element, r.content(values[e.index]).valuesOf(element)); err != nil {
			return err
		}
	}
	return r.close('}')
}

func (r *renderer) compareKeys(f *field, a, b occurrence) int {
	switch f.kind {
	case protoreflect.StringKind:
		return bytes.Compare(r.bytes(a), r.bytes(b))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return cmp.Compare(a.bits, b.bits)
	default:
		return cmp.Compare(int64(a.bits), int64(b.bits))
	}
}

// mapKey writes a key, which must be a string in JSON.
func (r *renderer) mapKey(f *field, v occurrence) error {
	if f.kind == protoreflect.StringKind {
		return r.scalar(f, v)
	}
	if f.kind != protoreflect.BoolKind {
		r.w.Mark()
	}
	r.w.Raw(`"`)
	if err := r.scalar(f, v); err != nil {
		return err
	}
	r.w.Raw(`"`)
	return r.w.Err()
}
