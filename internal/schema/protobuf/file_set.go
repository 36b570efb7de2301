package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
)

// A fileSet has the user's files by the paths that import them.
type fileSet map[string]*setFile

type setFile struct {
	desc *pb.FileDescriptorProto
	// text is empty unless the file was given as text.
	text string
}

// FromDescriptorSet returns the schema of a message in a FileDescriptorSet, as protoc and buf write it.
func FromDescriptorSet(data []byte, message string) (*schema.Schema, error) {
	var given pb.FileDescriptorSet
	options := proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true, Resolver: noExtensions}
	if options.Unmarshal(data, &given) != nil || len(given.File) == 0 {
		return nil, errors.New("it is no descriptor set, as from protoc -o or buf build -o; other files must end in .proto or .avsc")
	}
	set := fileSet{}
	for _, file := range given.File {
		file.SourceCodeInfo = nil
		if twin := set[file.GetName()]; twin != nil && !proto.Equal(twin.desc, file) {
			return nil, fmt.Errorf("it has two different files %.100q", file.GetName())
		}
		set[file.GetName()] = &setFile{desc: file}
	}
	found, err := set.find(message)
	if err != nil {
		return nil, err
	}
	s, err := set.schemaOf(found.name, set.paths()...)
	if err != nil { // other files may be too large, or lack imports
		s, err = set.schemaOf(found.name, found.path)
	}
	if err != nil && set.lacksImport() {
		return nil, fmt.Errorf("%w; give protoc --include_imports", err)
	}
	return s, err
}

func (set fileSet) paths() []string { return slices.Sorted(maps.Keys(set)) }

func (set fileSet) lacksImport() bool {
	for _, file := range set {
		if slices.ContainsFunc(file.desc.Dependency, func(path string) bool { return set[path] == nil && !isStandard(path) }) {
			return true
		}
	}
	return false
}

// schemaOf returns a schema that imports some files. Besides the message, they can have its extensions, and the types in an Any.
func (set fileSet) schemaOf(message string, paths ...string) (*schema.Schema, error) {
	root, err := set.registered(&setFile{desc: &pb.FileDescriptorProto{Dependency: paths}})
	if err != nil {
		return nil, err
	}
	s, err := root.Resolve(set.registered)
	if err != nil {
		return nil, err
	}
	s.Message = message
	_, err = Compile(s)
	return s, err
}

// registered returns a file as a registry would have it.
func (set fileSet) registered(file *setFile) (schema.Registered[*setFile], error) {
	r := schema.Registered[*setFile]{Type: schema.Protobuf, Text: file.text}
	for _, dependency := range file.desc.Dependency {
		if set[dependency] != nil && !isStandard(dependency) {
			r.Links = append(r.Links, schema.Link[*setFile]{Name: dependency, To: set[dependency]})
		}
	}
	if r.Text != "" {
		return r, nil
	}
	b, err := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(file.desc)
	r.Text = base64.StdEncoding.EncodeToString(b)
	return r, err
}

// A definition is a message, and the path of its file.
type definition struct {
	name, path string
	// isMain is set for a top-level message of a file that no other file imports.
	isMain bool
}

// find returns the message with a full name, or the only one whose name ends so. Without a name, it returns the only main one.
func (set fileSet) find(name string) (definition, error) {
	var main, fitting []definition
	for _, d := range set.definitions() {
		if d.name == strings.TrimPrefix(name, ".") {
			return d, nil
		}
		if d.isMain {
			main = append(main, d)
		}
		if name == "" && d.isMain || strings.HasSuffix(d.name, "."+name) {
			fitting = append(fitting, d)
		}
	}
	nameOf := func(d definition) string { return d.name }
	switch {
	case len(fitting) == 1:
		return fitting[0], nil
	case len(fitting) > 1:
		return definition{}, fmt.Errorf("name one message in full, as in FILE:%.100s; it has %s", fitting[0].name, list(fitting, nameOf))
	case len(main) == 0:
		return definition{}, errors.New("it defines no message; name an imported one, as in FILE:shop.Order")
	}
	return definition{}, fmt.Errorf("it has no message %.100q, but %s", name, list(main, nameOf))
}

func (set fileSet) definitions() (all []definition) {
	imported := map[string]bool{}
	for _, file := range set {
		for _, path := range file.desc.Dependency {
			imported[path] = true
		}
	}
	var add func(path string, scope protoreflect.FullName, messages []*pb.DescriptorProto, areMain bool)
	add = func(path string, scope protoreflect.FullName, messages []*pb.DescriptorProto, areMain bool) {
		for _, m := range messages {
			name := scope.Append(protoreflect.Name(m.GetName()))
			if len(name) <= maxName { // the loader refuses the others
				all = append(all, definition{string(name), path, areMain})
				add(path, name, m.NestedType, false)
			}
		}
	}
	for _, path := range set.paths() {
		file := set[path].desc
		add(path, protoreflect.FullName(file.GetPackage()), file.MessageType, !imported[path])
	}
	return all
}
