package protobuf

import (
	"context"
	"encoding/base64"
	"io/fs"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
)

// Serialized returns a schema as a file descriptor in base64, which clients without a parser ask a registry for.
func Serialized(ctx context.Context, s *schema.Schema) (string, error) {
	if _, isDescriptor := decodeDescriptor(s.Text); isDescriptor {
		return strings.TrimSpace(s.Text), nil
	}
	if err := newLoader(s.References).load(rootPath, s.Text); err != nil { // it checks the limits, and the compiler doesn't
		return "", err
	}
	files := sourceFiles{schema: s}
	compiled, err := files.compile(ctx)
	if err != nil && !s.Encrypted { // options say which fields are encrypted
		files.lenient = true
		compiled, err = files.compile(ctx)
	}
	if err != nil {
		return "", err
	}
	file := protodesc.ToFileDescriptorProto(compiled)
	file.Name = new("default") // as Confluent's registry names it
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(b), err
}

// sourceFiles compiles a schema as protoc does. A loader keeps only what decoding needs.
type sourceFiles struct {
	schema *schema.Schema
	// lenient drops custom options and missing imports, since a registry checks neither.
	lenient bool
}

// metaOptions completes confluent/meta.proto.
const metaOptions = `
import "google/protobuf/descriptor.proto";
extend google.protobuf.FileOptions { Meta file_meta = 1088; }
extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`

func (f sourceFiles) compile(ctx context.Context) (protoreflect.FileDescriptor, error) {
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(f), MaxParallelism: 1}
	compiled, err := compiler.Compile(ctx, rootPath)
	if err != nil {
		return nil, err
	}
	return compiled[0], nil
}

// text returns the text of a file, unless the file comes with protoc or is missing.
func (f sourceFiles) text(path string) (string, bool) {
	if path == rootPath {
		return f.schema.Text, true
	}
	if isStandard(path) {
		return "", false
	}
	for _, r := range f.schema.References {
		if r.Name == path {
			return r.Text, true
		}
	}
	text, err := builtin.ReadFile("builtin/" + path)
	if path == "confluent/meta.proto" {
		text = append(text, metaOptions...)
	}
	return string(text), err == nil
}

func isStandard(path string) bool {
	_, err := findStandard(path)
	return err == nil
}

// FindFileByPath implements protocompile.Resolver.
func (f sourceFiles) FindFileByPath(path string) (protocompile.SearchResult, error) {
	text, ok := f.text(path)
	if !ok {
		return protocompile.SearchResult{}, fs.ErrNotExist
	}
	p := parser{unwritten: map[protoreflect.FullName]bool{}}
	file, err := p.parse(text)
	if err != nil {
		return protocompile.SearchResult{}, err
	}
	file.Name = &path
	addJSONNames(file.MessageType)
	if f.lenient {
		dropImports(file, f.lacks)
		err = protorange.Range(file.ProtoReflect(), dropCustomOptions)
	}
	return protocompile.SearchResult{Proto: file}, err
}

func (f sourceFiles) lacks(path string) bool {
	_, found := f.text(path)
	return !found && !isStandard(path)
}

func dropImports(file *pb.FileDescriptorProto, isMissing func(path string) bool) {
	public := publicImports(file)
	file.Dependency = slices.DeleteFunc(file.Dependency, isMissing)
	file.PublicDependency = nil
	file.WeakDependency = nil
	for i, path := range file.Dependency {
		if slices.Contains(public, path) {
			file.PublicDependency = append(file.PublicDependency, int32(i))
		}
	}
}

// dropCustomOptions is called for each part of a descriptor.
func dropCustomOptions(path protopath.Values) error {
	message, ok := path.Index(-1).Value.Interface().(protoreflect.Message)
	if !ok {
		return nil
	}
	declared, ok := message.Interface().(options)
	if !ok {
		return nil
	}
	written := declared.GetUninterpretedOption()
	field := message.Descriptor().Fields().ByName("uninterpreted_option")
	message.Clear(field)
	for _, option := range written {
		if optionName(option) != "" {
			message.Mutable(field).List().Append(protoreflect.ValueOfMessage(option.ProtoReflect()))
		}
	}
	return nil
}

// addJSONNames adds the names that generated code leaves out of its descriptors. The compiler would take them for empty ones.
func addJSONNames(messages []*pb.DescriptorProto) {
	for _, m := range messages {
		for _, field := range m.Field {
			if field.JsonName == nil {
				field.JsonName = new(UsualJSONName(field.GetName()))
			}
		}
		addJSONNames(m.NestedType)
	}
}

// UsualJSONName returns the name in JSON of a field without the option json_name.
func UsualJSONName(field string) string {
	words := strings.Split(field, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}
