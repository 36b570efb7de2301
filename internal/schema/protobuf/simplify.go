package protobuf

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// simplifyFile removes what doesn't matter for reading, so that a mistake in it is no error: services, reserved names,
// defaults and most options. A registry checks less than protoc does.
func simplifyFile(f *pb.FileDescriptorProto) {
	f.Service, f.SourceCodeInfo, f.WeakDependency, f.OptionDependency = nil, nil, nil, nil
	f.Options = &pb.FileOptions{Features: features(f.GetOptions())}
	f.Extension = simplifyExtensions(f.Extension)
	simplifyTypes(f.MessageType, f.EnumType)
}

func simplifyTypes(messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto) {
	for _, e := range enums {
		simplifyEnum(e)
	}
	for _, m := range messages {
		simplifyMessage(m)
	}
}

func simplifyMessage(m *pb.DescriptorProto) {
	entry := m.GetOptions().GetMapEntry() || slices.ContainsFunc(m.GetOptions().GetUninterpretedOption(), setsMapEntry)
	m.Options = &pb.MessageOptions{MapEntry: &entry, Features: features(m.GetOptions())}
	m.ReservedName, m.ReservedRange = nil, nil
	m.Extension = simplifyExtensions(m.Extension)
	for _, f := range m.Field {
		simplifyField(f)
	}
	for _, o := range m.OneofDecl {
		o.Options = nil
	}
	for _, r := range m.ExtensionRange {
		r.Options, r.End = nil, new(min(r.GetEnd(), int32(protowire.MaxValidNumber)+1))
	}
	simplifyTypes(m.NestedType, m.EnumType)
}

func simplifyField(f *pb.FieldDescriptorProto) {
	f.DefaultValue, f.JsonName = nil, nil
	f.Options = &pb.FieldOptions{Features: features(f.GetOptions())}
	if f.Label == nil {
		f.Label = pb.FieldDescriptorProto_LABEL_OPTIONAL.Enum()
	}
}

// simplifyExtensions removes the declarations of custom options.
func simplifyExtensions(fields []*pb.FieldDescriptorProto) []*pb.FieldDescriptorProto {
	for _, f := range fields {
		simplifyField(f)
	}
	return slices.DeleteFunc(fields, func(f *pb.FieldDescriptorProto) bool {
		return strings.HasPrefix(strings.TrimPrefix(f.GetExtendee(), "."), "google.protobuf.")
	})
}

// simplifyEnum keeps the first name of each number. It makes the names unique with a prefix, because Java lets two enums
// in a scope have the same ones, and package protodesc doesn't.
func simplifyEnum(e *pb.EnumDescriptorProto) {
	e.Options, e.ReservedName, e.ReservedRange = &pb.EnumOptions{Features: features(e.GetOptions())}, nil, nil
	seen := map[int32]bool{}
	e.Value = slices.DeleteFunc(e.Value, func(v *pb.EnumValueDescriptorProto) bool {
		alias := seen[v.GetNumber()]
		seen[v.GetNumber()], v.Options = true, nil
		return alias
	})
	for i, v := range e.Value {
		v.Name = new(fmt.Sprintf("v%d_%x_%s", i, crc32.ChecksumIEEE([]byte(e.GetName())), v.GetName()))
	}
}

// writtenName returns the name that a value of an enum had before simplifyEnum.
func writtenName(v protoreflect.EnumValueDescriptor) string {
	_, rest, _ := strings.Cut(string(v.Name()), "_")
	_, name, _ := strings.Cut(rest, "_")
	return name
}

// optionName returns the name of a standard option, and "" for a custom one.
func optionName(o *pb.UninterpretedOption) string {
	var parts []string
	for _, part := range o.Name {
		if part.GetIsExtension() {
			return ""
		}
		parts = append(parts, part.GetNamePart())
	}
	return strings.Join(parts, ".")
}

func setsMapEntry(o *pb.UninterpretedOption) bool {
	return optionName(o) == "map_entry" && o.GetIdentifierValue() == "true"
}

// options are those of any declaration. They are interpreted in a descriptor, but not in a text.
type options interface {
	GetFeatures() *pb.FeatureSet
	GetUninterpretedOption() []*pb.UninterpretedOption
}

// maxFeatures is the most bytes of an option that sets features. It bounds the stack that parsing them needs.
const maxFeatures = 2000

// features returns the features of an edition that options set. It ignores those that it can't read.
func features(o options) *pb.FeatureSet {
	all := o.GetFeatures()
	for _, u := range o.GetUninterpretedOption() {
		name, text := optionName(u), u.GetAggregateValue()
		if feature, ok := strings.CutPrefix(name, "features."); ok {
			text = feature + ":" + u.GetIdentifierValue()
		} else if name != "features" {
			continue
		}
		set, lenient := new(pb.FeatureSet), prototext.UnmarshalOptions{DiscardUnknown: true, Resolver: noExtensions}
		if len(text) <= maxFeatures && lenient.Unmarshal([]byte(text), set) == nil {
			proto.Merge(set, all)
			all = set
		}
	}
	return all
}
