package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// notes keeps what simplifyFile removes, and an encoder needs. The keys are full names.
type notes struct {
	jsonNames map[protoreflect.FullName]string
	packed    map[protoreflect.FullName]bool // only for fields with that option
	enums     map[protoreflect.FullName]*enumNames
}

// enumNames has all names of an enum type, including aliases.
type enumNames struct {
	names   []string
	numbers map[string]int32
}

func newNotes() *notes {
	return &notes{map[protoreflect.FullName]string{}, map[protoreflect.FullName]bool{}, map[protoreflect.FullName]*enumNames{}}
}

// add takes notes on the declarations in a package or message.
func (n *notes) add(scope protoreflect.FullName, messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto, fieldLists ...[]*pb.FieldDescriptorProto) {
	if len(scope) > maxName {
		return // the loader refuses the file
	}
	for _, fields := range fieldLists {
		for _, f := range fields {
			n.addField(scope.Append(protoreflect.Name(f.GetName())), f)
		}
	}
	for _, e := range enums {
		all := &enumNames{numbers: map[string]int32{}}
		for _, v := range e.Value {
			if _, taken := all.numbers[v.GetName()]; !taken {
				all.names, all.numbers[v.GetName()] = append(all.names, v.GetName()), v.GetNumber()
			}
		}
		n.enums[scope.Append(protoreflect.Name(e.GetName()))] = all
	}
	for _, m := range messages {
		n.add(scope.Append(protoreflect.Name(m.GetName())), m.NestedType, m.EnumType, m.Field, m.Extension)
	}
}

// addField reads the options of a field. They are interpreted in a descriptor, but not in a text.
func (n *notes) addField(name protoreflect.FullName, f *pb.FieldDescriptorProto) {
	if f.GetJsonName() != "" {
		n.jsonNames[name] = f.GetJsonName()
	}
	if f.Options != nil && f.Options.Packed != nil {
		n.packed[name] = f.Options.GetPacked()
	}
	for _, o := range f.GetOptions().GetUninterpretedOption() {
		switch optionName(o) {
		case "json_name":
			n.jsonNames[name] = string(o.StringValue)
		case "packed":
			n.packed[name] = o.GetIdentifierValue() == "true"
		}
	}
}
