package protobuf

import (
	"fmt"
	"strings"

	pb "google.golang.org/protobuf/types/descriptorpb"
)

// maxName is the most bytes in the full name of a type. Each field has a copy of that name.
const maxName = 400

// A symbol is a message or enum type.
type symbol struct {
	path string // of its file
	kind pb.FieldDescriptorProto_Type
}

// names gives the fields of a file the full names of their types. Package protodesc can do that too, but it takes a field
// for a type, so it fails for `Address Address = 1`.
type names struct {
	symbols map[string]symbol // of all files, by full name with a leading dot
	path    string
	visible map[string]bool // the paths of the files whose types it may use
}

func (n names) resolveFile(f *pb.FileDescriptorProto) error {
	scope := strings.TrimSuffix("."+f.GetPackage(), ".")
	if err := n.declare(scope, f.MessageType, f.EnumType); err != nil {
		return err
	}
	return n.resolve(scope, f.MessageType, f.Extension)
}

func (n names) declare(scope string, messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto) error {
	if len(scope) > maxName {
		return fmt.Errorf("the name that begins with %.60q is longer than %d bytes", scope[1:], maxName)
	}
	for _, e := range enums {
		n.symbols[scope+"."+e.GetName()] = symbol{n.path, pb.FieldDescriptorProto_TYPE_ENUM}
	}
	for _, m := range messages {
		name := scope + "." + m.GetName()
		n.symbols[name] = symbol{n.path, pb.FieldDescriptorProto_TYPE_MESSAGE}
		if err := n.declare(name, m.NestedType, m.EnumType); err != nil {
			return err
		}
	}
	return nil
}

func (n names) resolve(scope string, messages []*pb.DescriptorProto, fieldLists ...[]*pb.FieldDescriptorProto) error {
	for _, fields := range fieldLists {
		for _, f := range fields {
			if err := n.resolveField(scope, f); err != nil {
				return fmt.Errorf("%w (field %s)", err, (scope + "." + f.GetName())[1:])
			}
		}
	}
	for _, m := range messages {
		if err := n.resolve(scope+"."+m.GetName(), m.NestedType, m.Field, m.Extension); err != nil {
			return err
		}
	}
	return nil
}

func (n names) resolveField(scope string, f *pb.FieldDescriptorProto) error {
	if f.Extendee != nil {
		name, err := n.find(scope, f.GetExtendee())
		if err != nil {
			return err
		}
		if n.symbols[name].kind != pb.FieldDescriptorProto_TYPE_MESSAGE {
			return fmt.Errorf("%.60q is an enum, and can't be extended", name[1:])
		}
		f.Extendee = &name
	}
	if f.GetTypeName() == "" {
		return nil
	}
	name, err := n.find(scope, f.GetTypeName())
	if f.TypeName = &name; f.GetType() != pb.FieldDescriptorProto_TYPE_GROUP {
		f.Type = n.symbols[name].kind.Enum()
	}
	return err
}

// find returns the full name of a type. It searches from the innermost scope outward.
func (n names) find(scope, name string) (string, error) {
	if strings.HasPrefix(name, ".") {
		scope = ""
	}
	for suffix := "." + strings.TrimPrefix(name, "."); ; scope = scope[:strings.LastIndexByte(scope, '.')] {
		if s, ok := n.symbols[scope+suffix]; ok && (s.path == n.path || n.visible[s.path]) {
			return scope + suffix, nil
		}
		if scope == "" {
			return "", fmt.Errorf("type %.60q is not defined", name)
		}
	}
}
