package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// maxName is the most bytes of a full name. Each declaration has a copy of its parent's name.
const maxName = 400

// simplifyFile removes what doesn't matter for reading, so that a mistake in it is no error: services, reserved names,
// defaults and most options. A registry checks less than protoc does.
func simplifyFile(f *pb.FileDescriptorProto) error {
	f.Service, f.SourceCodeInfo, f.WeakDependency, f.OptionDependency = nil, nil, nil, nil
	f.Options = &pb.FileOptions{Features: features(f.GetOptions())}
	f.Extension = simplifyExtensions(f.Extension)
	return simplifyTypes(f.GetPackage(), f.MessageType, f.EnumType)
}

func simplifyTypes(scope string, messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto) error {
	if len(scope) > maxName {
		return fmt.Errorf("the name %.60q… is longer than %d bytes", scope, maxName)
	}
	for _, e := range enums {
		simplifyEnum(e)
	}
	for _, m := range messages {
		if err := simplifyMessage(scope+"."+m.GetName(), m); err != nil {
			return err
		}
	}
	return nil
}

func simplifyMessage(name string, m *pb.DescriptorProto) error {
	entry := m.GetOptions().GetMapEntry() || option(m.GetOptions(), "map_entry") == "true"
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
	return simplifyTypes(name, m.NestedType, m.EnumType)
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

// simplifyEnum keeps the first name of each number.
func simplifyEnum(e *pb.EnumDescriptorProto) {
	e.Options, e.ReservedName, e.ReservedRange = &pb.EnumOptions{Features: features(e.GetOptions())}, nil, nil
	seen := map[int32]bool{}
	e.Value = slices.DeleteFunc(e.Value, func(v *pb.EnumValueDescriptorProto) bool {
		alias := seen[v.GetNumber()]
		seen[v.GetNumber()], v.Options = true, nil
		return alias
	})
}

// options are those of any declaration. They are interpreted in a descriptor, but not in a text.
type options interface {
	GetFeatures() *pb.FeatureSet
	GetUninterpretedOption() []*pb.UninterpretedOption
}

// option returns the identifier that a text assigns to a standard option, or "".
func option(o options, name ...string) string {
	for _, u := range o.GetUninterpretedOption() {
		if slices.EqualFunc(u.Name, name, func(part *pb.UninterpretedOption_NamePart, name string) bool {
			return !part.GetIsExtension() && part.GetNamePart() == name
		}) {
			return u.GetIdentifierValue()
		}
	}
	return ""
}

// features returns the features of an edition that matter for reading.
func features(o options) *pb.FeatureSet {
	if len(o.GetUninterpretedOption()) == 0 {
		return o.GetFeatures()
	}
	set := new(pb.FeatureSet)
	return set
}
