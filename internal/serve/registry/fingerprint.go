package registry

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/protobuf"
)

// A fingerprint is the same for all spellings of a schema. So a new schema needn't be compiled together with each known one.
// Unlike a look-up, it covers Protobuf's options, services and reserved fields, which a new version must not lose.
type fingerprint [sha256.Size]byte

// fingerprinted names a stored schema. The text counts because an ID can have had several.
type fingerprinted struct {
	id   int32
	text string
}

// lastWithSchema returns the last of some versions that has the type, the references and the schema of a candidate.
func (r *request) lastWithSchema(versions []catalog.Registration, c candidate) (_ catalog.Registration, ok bool) {
	versions = slices.DeleteFunc(slices.Clone(versions), func(v catalog.Registration) bool {
		return v.Type != c.Type || !r.hasReferences(v, c.References)
	})
	for _, v := range slices.Backward(versions) {
		if _, err := r.Resolve(v); v.Text == c.Text && err == nil {
			return v, true
		}
	}
	var wanted *fingerprint
	for _, v := range slices.Backward(versions) {
		resolved, err := r.Resolve(v)
		if err != nil { // it has lost its meaning
			continue
		}
		if wanted == nil {
			wanted = new(fingerprintOf(&schema.Schema{Type: c.Type, Text: c.Text, References: resolved.References}))
		}
		key := fingerprinted{v.ID, v.Text}
		if _, isKnown := r.writer.fingerprints[key]; !isKnown {
			r.writer.fingerprints[key] = fingerprintOf(resolved)
		}
		if r.writer.fingerprints[key] == *wanted && r.isWrittenAs(v, c.Text) {
			return v, true
		}
	}
	return catalog.Registration{}, false
}

// fingerprintOf returns that of the text itself for a schema that doesn't parse.
func fingerprintOf(s *schema.Schema) fingerprint {
	plain, ok := plainText(s)
	if !ok {
		plain = s.Text
	}
	return sha256.Sum256([]byte(plain))
}

func plainText(s *schema.Schema) (_ string, ok bool) {
	if s.Type == schema.Protobuf {
		return plainProtobuf(s)
	}
	const mostValues = 500_000 // each takes memory
	if countValues(s.Text) > mostValues {
		return "", false
	}
	value, ok := parseJSON(s.Text)
	if s.Type == schema.Avro {
		value = plainAvro(value, "")
	}
	text, err := json.Marshal(value)
	return string(text), ok && err == nil
}

func plainProtobuf(s *schema.Schema) (_ string, ok bool) {
	if _, err := protobuf.Link(s); err != nil { // it checks the limits
		return "", false
	}
	text, err := protobuf.Serialized(context.Background(), s) // the result is kept, so the end of a request must not change it
	if err != nil {
		return "", false
	}
	var file descriptorpb.FileDescriptorProto
	serialized, err := base64.StdEncoding.DecodeString(text)
	if err != nil || proto.Unmarshal(serialized, &file) != nil {
		return "", false
	}
	file.Name = nil
	return plainDescriptor(file.ProtoReflect()), true
}

// spelled has the fields of a descriptor that compilers fill in differently. isWrittenAs compares what they mean.
var spelled = []protoreflect.Name{
	"source_code_info", "syntax", "dependency", "public_dependency", "weak_dependency",
	"type", "type_name", "label", "extendee", "default_value", "oneof_index",
}

// plainDescriptor returns a text for a part of a descriptor in which the order of declarations doesn't count.
func plainDescriptor(m protoreflect.Message) string {
	parts := []string{string(m.GetUnknown())} // custom options
	for field, value := range m.Range {
		switch {
		case slices.Contains(spelled, field.Name()), field.Name() == "json_name" && hasUsualJSONName(m):
		case field.IsList():
			for i := range value.List().Len() {
				parts = append(parts, plainField(field, value.List().Get(i)))
			}
		default:
			parts = append(parts, plainField(field, value))
		}
	}
	if message, ok := m.Interface().(*descriptorpb.DescriptorProto); ok {
		parts = append(parts, oneofMembers(message)...)
	}
	slices.Sort(parts)
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// oneofMembers names the oneof of each field, whose index depends on the order of declarations.
func oneofMembers(m *descriptorpb.DescriptorProto) (members []string) {
	for _, field := range m.Field {
		if i := int(field.GetOneofIndex()); field.OneofIndex != nil && i >= 0 && i < len(m.OneofDecl) {
			members = append(members, m.OneofDecl[i].GetName()+" has "+field.GetName())
		}
	}
	return members
}

func plainField(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	if field.Message() != nil {
		return fmt.Sprintln(field.Name(), plainDescriptor(value.Message()))
	}
	return fmt.Sprintln(field.Name(), value)
}

// hasUsualJSONName reports whether a field has the name in JSON that a compiler gives it.
func hasUsualJSONName(m protoreflect.Message) bool {
	field, _ := m.Interface().(*descriptorpb.FieldDescriptorProto) // only a field has such a name
	return field.GetJsonName() == protobuf.UsualJSONName(field.GetName())
}
