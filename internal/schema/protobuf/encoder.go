package protobuf

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// An encoder has a decoder whose plans have rules.
type encoder struct{ decoder *decoder }

// CompileEncoder returns an encoder for the messages of a schema. It takes what the decoder prints, and what the standard
// JSON mapping writes. Where the two disagree, the decoder's meaning counts.
func CompileEncoder(s *schema.Schema) (schema.Encoder, error) {
	l := newLoader(s.References)
	l.notes = newNotes()
	d, err := l.compile(s)
	if err != nil {
		return nil, err
	} else if len(d.own) == 0 && d.only == nil {
		return nil, errors.New("it defines no message")
	}
	for _, p := range d.plans {
		p.addRules(l.notes)
	}
	setIndexes(d.top, nil, 0)
	return encoder{d}, nil
}

// Memory implements schema.Encoder. The rules add up to an eighth, as measured.
func (e encoder) Memory() int64 { return e.decoder.Memory() * 5 / 4 }

// IsString implements schema.StringTeller.
func (e encoder) IsString() bool {
	only := e.decoder.only
	if only == nil && len(e.decoder.top) == 1 {
		only = e.decoder.top[0]
	}
	return only != nil && only.name() == "google.protobuf.StringValue"
}

// Encode implements schema.Encoder. It appends the message indexes, and then the message. If it fails, it returns dst.
func (e encoder) Encode(dst []byte, v *value.Value, variant schema.Variant) ([]byte, error) {
	if len(variant.Branches) > 0 {
		return dst, errors.New("a Protobuf schema has no unions; remove the branches")
	}
	b := builders.Get().(*builder)
	defer b.release()
	b.decoder, b.out = e.decoder, dst
	p, err := b.choose(v, variant.Message)
	if err != nil {
		return dst, err
	}
	b.out = append(b.out, p.indexes...)
	if err = b.message(p, v); err == nil {
		err = b.check(p, b.out[len(dst):])
	}
	if err != nil {
		return dst, withPath(err)
	}
	return b.out, nil
}

// check decodes a payload. Only the decoder knows all of its limits: it counts defaults that the input may leave out.
func (b *builder) check(p *plan, payload []byte) error {
	if len(payload) > schema.MaxPayload {
		return fmt.Errorf("it has more than %d MiB when it is encoded", schema.MaxPayload>>20)
	}
	b.text.Reset(b.text.B[:0], len(payload))
	b.variant.Message, b.text.Variant = "", &b.variant
	if err := b.decoder.Decode(&b.text, schema.Payload{Data: payload}); err != nil {
		return fmt.Errorf("it couldn't be read back: %w", err)
	}
	if b.variant.Message != p.name() { // see readPayload
		return fmt.Errorf("with this %q, it would be read back as message %.100s", unknownMember, b.variant.Message)
	}
	return nil
}

// withPath gives an error about the whole value the empty path.
func withPath(err error) *value.PathError {
	if e, ok := errors.AsType[*value.PathError](err); ok {
		return e
	}
	return &value.PathError{Err: err}
}
