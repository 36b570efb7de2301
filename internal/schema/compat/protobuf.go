package compat

import (
	"cmp"
	"fmt"
	"strings"

	pr "google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
	"klogfs/internal/schema/protobuf"
)

// maxFields is the most fields and messages in one comparison. Imports can pair a message with many of its name.
const maxFields = 1 << 20

// readsAs has the kinds that are written like another one.
var readsAs = map[pr.Kind]pr.Kind{
	pr.Int64Kind: pr.Int32Kind, pr.Uint32Kind: pr.Int32Kind, pr.Uint64Kind: pr.Int32Kind,
	pr.BoolKind: pr.Int32Kind, pr.EnumKind: pr.Int32Kind,
	pr.Sint64Kind:   pr.Sint32Kind,
	pr.Sfixed32Kind: pr.Fixed32Kind,
	pr.Sfixed64Kind: pr.Fixed64Kind,
	pr.StringKind:   pr.BytesKind,
}

type messagePair struct{ reader, writer pr.MessageDescriptor }

// A protoJudge compares each pair of messages once.
type protoJudge struct {
	*findings
	seen  map[messagePair]bool
	queue []messagePair
}

func checkProtobuf(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, writer, protobuf.Link)
	if err != nil {
		return err
	}
	if r.Package() != w.Package() {
		found.add("the reader's package is %q, and the writer's is %q", r.Package(), w.Package())
	}
	j := protoJudge{findings: found, seen: map[messagePair]bool{}}
	j.pairByName(r.Messages(), w.Messages())
	j.compareExtensions(r, w)
	for fields := 0; len(j.queue) > 0; j.queue = j.queue[1:] {
		p := j.queue[0]
		fields += 1 + p.reader.Fields().Len() + p.writer.Fields().Len() + p.writer.Messages().Len()
		if fields > maxFields {
			return errTooComplex
		}
		j.compareFields(p.reader.Fields(), p.writer.Fields())
		j.compareOneofs(p.reader, p.writer)
		j.pairByName(p.reader.Messages(), p.writer.Messages())
	}
	return nil
}

func (j *protoJudge) pair(reader, writer pr.MessageDescriptor) {
	if p := (messagePair{reader, writer}); !j.seen[p] {
		j.seen[p] = true
		j.queue = append(j.queue, p)
	}
}

// pairByName demands all of the writer's messages, because a record can be any of them.
func (j *protoJudge) pairByName(readers, writers pr.MessageDescriptors) {
	for i := range writers.Len() {
		w := writers.Get(i)
		switch r := readers.ByName(w.Name()); {
		case w.IsMapEntry(): // it is paired by its field's number
		case r == nil:
			j.add("the reader lacks the message %s", w.FullName())
		default:
			j.pair(r, w)
		}
	}
}

func (j *protoJudge) compareFields(readers, writers pr.FieldDescriptors) {
	for i := range readers.Len() {
		r := readers.Get(i)
		w := writers.ByNumber(r.Number())
		if isRequired(r) && !isRequired(w) {
			j.add("the reader requires %s, and the writer doesn't", describe(r))
		}
		if w != nil {
			j.compareTypes(r, w)
		}
	}
	for i := range writers.Len() {
		if w := writers.Get(i); isRequired(w) && readers.ByNumber(w.Number()) == nil {
			j.add("the reader lacks the required %s", describe(w))
		}
	}
}

// An extensionKey has the extended message, and the number of the field.
type extensionKey struct {
	message pr.FullName
	number  pr.FieldNumber
}

func (j *protoJudge) compareExtensions(reader, writer scope) {
	writers := map[extensionKey]pr.FieldDescriptor{}
	for _, w := range extensionsOf(writer) {
		writers[extensionKey{w.ContainingMessage().FullName(), w.Number()}] = w
	}
	for _, r := range extensionsOf(reader) {
		if w := writers[extensionKey{r.ContainingMessage().FullName(), r.Number()}]; w != nil {
			j.compareTypes(r, w)
		}
	}
}

// A scope is a file or a message.
type scope interface {
	Messages() pr.MessageDescriptors
	Extensions() pr.ExtensionDescriptors
}

func extensionsOf(s scope) (all []pr.FieldDescriptor) {
	for i := range s.Extensions().Len() {
		all = append(all, s.Extensions().Get(i))
	}
	for i := range s.Messages().Len() {
		all = append(all, extensionsOf(s.Messages().Get(i))...)
	}
	return all
}

func (j *protoJudge) compareTypes(r, w pr.FieldDescriptor) {
	switch {
	case encoding(r) != encoding(w) || r.IsMap() != w.IsMap():
		j.add("%s has the type %s, and the writer's has %s", describe(r), typeName(r), typeName(w))
	case r.Message() == nil:
		if encoding(r) != pr.BytesKind && labelsConflict(r, w) {
			j.add("%s is %s, and the writer's is %s", describe(r), r.Cardinality(), w.Cardinality())
		}
	case !r.IsMap() && localName(r.Message()) != localName(w.Message()):
		j.add("%s has the type %s, and the writer's has %s", describe(r), typeName(r), typeName(w))
	default:
		j.pair(r.Message(), w.Message())
	}
}

// labelsConflict is for numbers. Confluent's registry lets a field without a label read a list, but it would lose a packed one.
func labelsConflict(r, w pr.FieldDescriptor) bool {
	hasLabel := func(f pr.FieldDescriptor) bool { return f.HasOptionalKeyword() || f.Cardinality() != pr.Optional }
	return r.Cardinality() != w.Cardinality() && (w.IsList() || hasLabel(r) && hasLabel(w))
}

// compareOneofs finds the oneofs of the reader that could lose a value.
func (j *protoJudge) compareOneofs(reader, writer pr.MessageDescriptor) {
	first := map[pr.OneofDescriptor]pr.FieldDescriptor{} // the writer's first field in each oneof of the reader
	for i := range writer.Fields().Len() {
		w := writer.Fields().Get(i)
		from, into := oneof(w), oneof(reader.Fields().ByNumber(w.Number()))
		if from != nil {
			if namesake := reader.Oneofs().ByName(from.Name()); namesake != nil && namesake != into {
				j.add("the reader's oneof %s lacks %s", from.Name(), describe(w))
			}
		}
		switch rival := first[into]; {
		case into == nil:
		case rival == nil:
			first[into] = w
		case from == nil || from != oneof(rival):
			j.add("the reader's oneof %s keeps only one of %s and %s, but the writer can set both", into.Name(), describe(rival), describe(w))
		}
	}
}

// oneof returns the oneof that the text puts a field in, or nil. The field may be nil.
func oneof(f pr.FieldDescriptor) pr.OneofDescriptor {
	if f == nil || f.ContainingOneof() == nil || f.ContainingOneof().IsSynthetic() {
		return nil
	}
	return f.ContainingOneof()
}

func isRequired(f pr.FieldDescriptor) bool { return f != nil && f.Cardinality() == pr.Required }

func encoding(f pr.FieldDescriptor) pr.Kind { return cmp.Or(readsAs[f.Kind()], f.Kind()) }

// localName leaves out the package, which may change for an imported message.
func localName(m pr.MessageDescriptor) string {
	return strings.TrimPrefix(string(m.FullName()), string(m.ParentFile().Package())+".")
}

func typeName(f pr.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map"
	case f.Message() != nil:
		return fmt.Sprint(f.Kind(), " ", f.Message().FullName())
	}
	return f.Kind().String()
}

func describe(f pr.FieldDescriptor) string {
	return fmt.Sprintf("field %d (%s)", f.Number(), f.FullName())
}
