package coordinator

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// appendJSON decodes a field and appends it as JSON.
func (f *field) appendJSON(dst []byte, r *reader) []byte {
	switch f.kind {
	case kindInt:
		return strconv.AppendInt(dst, r.int(f.size, f.unsigned), 10)
	case kindBool:
		return strconv.AppendBool(dst, r.int(f.size, true) != 0)
	case kindDouble:
		return appendDouble(dst, uint64(r.int(f.size, true)))
	case kindUUID:
		dst = append(dst, '"')
		dst = base64.RawURLEncoding.AppendEncode(dst, r.take(16))
		return append(dst, '"')
	case kindStruct:
		return f.appendStruct(dst, r)
	case kindString, kindBytes, kindArray:
	}
	n := r.length(f)
	if n < 0 {
		r.bad = r.bad || !f.nullable
		return append(dst, "null"...)
	}
	switch f.kind {
	case kindArray:
		return f.appendArray(dst, r, n)
	case kindBytes:
		dst = base64.StdEncoding.AppendEncode(append(dst, '"'), r.take(n))
		return append(dst, '"')
	default:
		return appendString(dst, r.take(n))
	}
}

func (f *field) appendArray(dst []byte, r *reader, n int) []byte {
	dst = append(dst, '[')
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		if r.bad || len(r.b) == 0 { // each element has at least one byte
			r.bad = true
			break
		}
		dst = f.element.appendJSON(dst, r)
	}
	return append(dst, ']')
}

// appendStruct decodes a struct. Its tagged fields are encoded last, but appear earlier in
// the JSON. So the other fields are read twice.
func (f *field) appendStruct(dst []byte, r *reader) []byte {
	if f.isNull(r) {
		return append(dst, "null"...)
	}
	var tagged map[int][]byte
	if f.flexible {
		ahead := *r
		for i := range f.fields {
			if f.fields[i].tag < 0 {
				f.fields[i].skip(&ahead)
			}
		}
		tagged = f.tagged(&ahead)
		defer func() { *r = reader{ahead.b, r.bad || ahead.bad} }()
	}
	dst = append(dst, '{')
	first := true
	for i := range f.fields {
		e := &f.fields[i]
		source := r
		if e.tag >= 0 {
			b, ok := tagged[e.tag]
			if !ok || e.isDefault(b) {
				continue
			}
			source = &reader{b: b}
		}
		if !first {
			dst = append(dst, ',')
		}
		first = false
		dst = append(append(append(dst, '"'), e.name...), `":`...)
		dst = e.appendJSON(dst, source)
		r.bad = r.bad || source.bad
	}
	return append(dst, '}')
}

// isNull reports whether a struct is null. If the struct is nullable, isNull reads the marker
// before it: a byte, or a varint if the field is tagged.
func (f *field) isNull(r *reader) bool {
	switch {
	case !f.nullable:
		return false
	case f.tag >= 0:
		return r.uvarint() == 0
	}
	return r.int(1, false) < 0
}

func (f *field) skip(r *reader) {
	switch f.kind {
	case kindInt, kindBool, kindDouble:
		r.take(f.size)
	case kindUUID:
		r.take(16)
	case kindString, kindBytes:
		if n := r.length(f); n >= 0 {
			r.take(n)
		}
	case kindArray:
		for n := r.length(f); n > 0 && !r.bad; n-- {
			f.element.skip(r)
		}
	case kindStruct:
		if f.isNull(r) {
			return
		}
		for i := range f.fields {
			if f.fields[i].tag < 0 {
				f.fields[i].skip(r)
			}
		}
		if f.flexible {
			f.tagged(r)
		}
	}
}

// tagged returns the tagged fields of a struct by tag. Like Kafka, it uses the encoded size
// only for unknown fields.
func (f *field) tagged(r *reader) map[int][]byte {
	n := r.uvarint()
	fields := map[int][]byte{}
	for range n {
		tag, size := r.uvarint(), r.uvarint()
		if e := f.byTag(tag); e != nil {
			start := r.b
			e.skip(r)
			fields[tag] = start[:len(start)-len(r.b)]
		} else {
			r.take(size)
		}
		if r.bad {
			break
		}
	}
	return fields
}

// byTag returns the field with a tag, or nil if there is none.
func (f *field) byTag(tag int) *field {
	for i := range f.fields {
		if tag >= 0 && f.fields[i].tag == tag {
			return &f.fields[i]
		}
	}
	return nil
}

// isDefault reports whether a tagged field has its default value. Then the JSON omits it.
func (f *field) isDefault(b []byte) bool {
	switch f.defaultValue {
	case "absent":
		return false
	case "zero":
		return strings.Trim(string(b), "\x00") == ""
	case "empty":
		return len(b) == 1 && b[0] == 1
	case "null":
		return len(b) == 1 && b[0] == 0
	}
	r := reader{b: b}
	return strconv.FormatInt(r.int(f.size, f.unsigned), 10) == f.defaultValue
}
