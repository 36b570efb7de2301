// Package protobuf decodes Protobuf messages, as Confluent's serializers write them, to JSON, and encodes that JSON again.
//
// Fields have the names and the order that they have in the schema. A field without presence is always shown, and a field
// with presence only if it is set. Extensions follow as "[full.name]", and then the fields that the schema doesn't have,
// in base64 as "@unknown". Times, decimal numbers and other well-known types are shown as people write them.
//
// The protobuf module links the schema, which becomes a plan for each message type. A payload is decoded in two steps, without
// the module's messages: a reader checks it and lists its values, and a renderer writes them. A builder encodes JSON
// with the same plans.
package protobuf

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// Compile returns a decoder for the messages of a schema. The schema and each reference is either the text of a .proto
// file, or a FileDescriptorProto in base64.
func Compile(s *schema.Schema) (schema.Decoder, error) {
	d, err := newLoader(s.References).compile(s)
	if err != nil {
		return nil, err
	}
	return d, nil
}

func (l *loader) compile(s *schema.Schema) (_ *decoder, err error) {
	defer finish(&err)
	if err := l.load(rootPath, s.Text); err != nil {
		return nil, err
	}
	own, err := l.ownFile()
	if err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(l.loaded, func(file protoreflect.FileDescriptor) bool { return file == own })
	d := newDecoder(append(others, own)...)
	d.only = d.plans[protoreflect.FullName(s.Message)]
	d.forGlue = d.listForGlue(d.only)
	if len(d.top) == 0 && d.only == nil {
		return nil, errors.New("it defines no message")
	}
	d.tokens, d.hasEntries = l.tokens, len(l.unwritten) > 0
	for _, p := range d.plans {
		p.written = slices.DeleteFunc(slices.Clone(p.nested), func(n *plan) bool { return l.unwritten[n.desc.FullName()] })
	}
	d.listOwn(d.top)
	return d, nil
}

// Memory implements schema.Decoder.
func (d *decoder) Memory() int64 {
	const fixed, perToken = 64 << 10, 450 // for imports that are built in, and the most that was measured
	return fixed + perToken*int64(d.tokens)
}

// Decode implements schema.Decoder. If w.Variant names a message, the payload is that message, and has no indexes. So a
// caller that reuses a Variant must clear it.
func (d *decoder) Decode(w *schema.Writer, p schema.Payload) (err error) {
	defer finish(&err)
	r := renderers.Get().(*renderer)
	defer r.release()
	r.decoder, r.w = d, w
	r.isStrict = d.only != nil
	top, m, err := r.readPayload(p)
	if err != nil {
		return err
	}
	if w.Variant != nil {
		w.Variant.Message = top.name()
	}
	if err := r.message(top, m); err != nil {
		return err
	}
	return w.Err()
}

// maxError is the most bytes of an error's text. A schema can have long names.
const maxError = 200

// finish turns a panic of a library into an error, and makes the text of an error short and the same in all builds. The
// protobuf module chooses the space after its prefix by a hash of the program.
func finish(err *error) {
	if recover() != nil {
		*err = errPanic // the value may contain addresses
	}
	if *err == nil {
		return
	}
	text := strings.NewReplacer("proto: ", "", "proto:\u00a0", "", "\n", " ").Replace((*err).Error())
	if len(text) > maxError {
		text = text[:maxError-len("…")] + "…"
	}
	if text = strings.ToValidUTF8(text, "?"); text != (*err).Error() {
		*err = errors.New(text)
	}
}

var errPanic = errors.New("the Protobuf library can't read it")
