package protobuf

import (
	"math"
	"strconv"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// A renderer writes one payload as JSON.
type renderer struct {
	*decoder
	reader
	w     *schema.Writer
	depth int // of open objects and arrays
}

var renderers = sync.Pool{New: func() any { return new(renderer) }}

// release returns r to the pool, unless a large payload has made it grow.
func (r *renderer) release() {
	const mostKept = 16 << 10 // values
	if cap(r.pending)+cap(r.done) <= mostKept {
		r.decoder, r.w, r.data, r.notUTF8, r.depth = nil, nil, nil, nil, 0
		renderers.Put(r)
	}
}

// open begins an object or array.
func (r *renderer) open(bracket byte) error {
	if r.depth++; r.depth > schema.MaxDepth {
		return schema.ErrTooDeep
	}
	r.w.B = append(r.w.B, bracket)
	return nil
}

func (r *renderer) close(bracket byte) error {
	r.depth--
	r.w.B = append(r.w.B, bracket)
	return r.w.Err()
}

// comma writes a comma, unless an object has just begun.
func (r *renderer) comma() {
	if r.w.B[len(r.w.B)-1] != '{' {
		r.w.Raw(",")
	}
}

func (r *renderer) message(p *plan, m message) error {
	if p.special != nil && !m.hasUnknown() {
		if ok, err := p.special(r, p, m); ok || err != nil {
			return err
		}
	}
	if err := r.open('{'); err != nil {
		return err
	}
	if err := r.fields(p, m); err != nil {
		return err
	}
	return r.close('}')
}

// fields writes the fields of a message into an open object. The time doesn't grow with the fields that aren't shown.
func (r *renderer) fields(p *plan, m message) error {
	if r.isStrict {
		if err := p.checkRequired(m); err != nil {
			return err
		}
	}
	for always := p.always; ; {
		var f *field
		var values []occurrence
		switch {
		case len(always) > 0 && (len(m) == 0 || always[0].slot < m[0].slot):
			f = always[0]
		case len(m) == 0:
			return nil
		case m[0].slot == unknownSlot:
			r.unknown(m)
			return nil
		default:
			count := len(m)
			values, m = m.cut()
			f = p.fields[values[0].rank]
			if count > len(m)+1 && !f.repeated {
				r.w.Doubt = "repeats a field or a oneof that the schema has only once, so the last one counts"
			}
		}
		if !f.presence {
			always = always[1:]
		}
		r.comma()
		r.w.Literal(&f.key)
		if err := r.field(f, values); err != nil {
			return err
		}
	}
}

func (r *renderer) unknown(values []occurrence) {
	var all []byte
	for _, v := range values {
		all = append(all, r.bytes(v)...)
	}
	r.comma()
	r.w.Doubt = `has fields that the schema lacks, which are in "@unknown"`
	r.w.Raw(`"@unknown":`)
	r.w.Bytes(all)
}

// field writes what the values of a field make together.
func (r *renderer) field(f *field, values []occurrence) error {
	switch {
	case f.isMap:
		return r.entries(f.message, values)
	case f.repeated:
		return r.list(f, values)
	case f.message == nil:
		return r.scalar(f, f.last(values))
	}
	if err := r.message(f.message, r.merge(values)); err != nil {
		return err
	}
	return r.w.Err()
}

func (r *renderer) list(f *field, values []occurrence) error {
	err := r.open('[')
	for i := 0; err == nil && i < len(values); i++ {
		if i > 0 {
			r.w.Raw(",")
		}
		if f.message == nil {
			err = r.scalar(f, values[i])
		} else if err = r.message(f.message, r.content(values[i])); err == nil {
			err = r.w.Err()
		}
	}
	if err != nil {
		return err
	}
	return r.close(']')
}

// scalar writes a value that isn't a message.
func (r *renderer) scalar(f *field, v occurrence) error {
	switch w := r.w; f.kind {
	case protoreflect.StringKind:
		return w.Text(r.bytes(v))
	case protoreflect.BytesKind:
		w.Bytes(r.bytes(v))
	case protoreflect.EnumKind:
		f.enum.write(w, int64(v.bits))
	case protoreflect.BoolKind:
		w.B = strconv.AppendBool(w.B, v.bits != 0)
	case protoreflect.FloatKind:
		w.Float(float64(math.Float32frombits(uint32(v.bits))), 32)
	case protoreflect.DoubleKind:
		w.Float(math.Float64frombits(v.bits), 64)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		w.B = strconv.AppendUint(w.B, v.bits, 10)
	default:
		w.Int(int64(v.bits))
	}
	return r.w.Err()
}
