// Package schemafile reads schemas from the user's files: .proto, .avsc, and descriptor sets.
package schemafile

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
	"klogfs/internal/schema/protobuf"
)

// maxSetSize limits a descriptor set, which may have all files of a company.
const maxSetSize = 64 << 20

// Read returns the schema for FILE or FILE:TYPE. Imports are searched in the importPaths, in their order, and then near the file.
func Read(given string, importPaths []string) (*schema.Schema, error) {
	path, typeName := given, ""
	if i := strings.LastIndexByte(given, ':'); i >= 0 && !strings.Contains(given[i:], "/") {
		path, typeName = given[:i], given[i+1:]
	}
	s, err := read(path, typeName, importPaths)
	if err != nil {
		return nil, err
	}
	s.File = filepath.Base(path)
	return s, nil
}

func read(path, typeName string, importPaths []string) (*schema.Schema, error) {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".proto":
		root, err := readSource(path)
		if err != nil {
			return nil, err
		}
		return protobuf.FromSource(root, typeName, protoImports(path, importPaths))
	case ".avsc", ".json":
		root, err := readAvro(path)
		if err != nil {
			return nil, err
		}
		return avro.FromSource(root, typeName, avroImports(path, importPaths))
	}
	return readDescriptorSet(path, typeName)
}

func readDescriptorSet(path, message string) (*schema.Schema, error) {
	data, err := usertext.ReadBytes(path, maxSetSize)
	if err != nil {
		return nil, err
	}
	s, err := protobuf.FromDescriptorSet(data, message)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

func readSource(path string) (schema.Source, error) {
	text, err := usertext.ReadFile(path, schema.MaxSize)
	return schema.Source{Path: path, Text: string(text)}, err
}

var stringOrComment = lazy.Regexp(`"(?:[^"\\\n]|\\.)*"|//.*|/\*(?s:.*?)\*/`)

// readAvro leaves out comments, which Avro's Java library allows. Lines keep their numbers.
func readAvro(path string) (schema.Source, error) {
	source, err := readSource(path)
	source.Text = stringOrComment().ReplaceAllStringFunc(source.Text, func(found string) string {
		if found[0] == '"' {
			return found
		}
		return " " + strings.Repeat("\n", strings.Count(found, "\n"))
	})
	for i, line := range strings.Split(source.Text, "\n") {
		if !utf8.ValidString(line) { // a default value would be stored with the bad byte
			return source, fmt.Errorf("%s: line %d is not UTF-8; save the file as UTF-8", path, i+1)
		}
	}
	return source, err
}
