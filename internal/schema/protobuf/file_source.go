package protobuf

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/bufbuild/protocompile"
	protoparser "github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protorange"

	"klogfs/internal/schema"
)

// mainPath stands for the file that the user has named, whose path within its project is unknown.
const mainPath = "(file)"

// FromSource returns the schema of a message in a .proto file or its imports. It refuses what protoc refuses, with the file and the
// line. But an import may be missing if only options and services need it. find returns the file for an import, or fs.ErrNotExist.
func FromSource(root schema.Source, message string, find func(path string) (schema.Source, error)) (_ *schema.Schema, err error) {
	defer func() {
		if recover() != nil {
			err = fmt.Errorf("%s: %w", root.Path, errPanic)
		}
	}()
	c := &collector{find: find, set: fileSet{}, parsed: map[string]protoparser.Result{}}
	if err := c.add(mainPath, root); err != nil {
		return nil, err
	}
	if err := c.check(); err != nil {
		return nil, err
	}
	found, err := c.set.find(message)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", root.Path, err)
	}
	s, err := c.set.schemaOf(found.name, mainPath)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", root.Path, err)
	}
	return s, nil
}

// A collector reads a file and its imports.
type collector struct {
	parser
	find    func(path string) (schema.Source, error)
	set     fileSet
	parsed  map[string]protoparser.Result
	missing []string
}

func (c *collector) add(path string, source schema.Source) error {
	result, err := c.parseSource(source, true)
	if err != nil {
		return fmt.Errorf("%s: %w", source.Path, err)
	}
	file := result.FileDescriptorProto()
	file.Name = &path
	c.parsed[path] = result
	c.set[path] = &setFile{file, source.Text}
	for _, dependency := range file.Dependency {
		if err := c.addImport(dependency); err != nil {
			return err
		}
	}
	return nil
}

func (c *collector) addImport(path string) error {
	if c.set[path] != nil || slices.Contains(c.missing, path) {
		return nil
	}
	if standard, err := findStandard(path); err == nil {
		c.set[path] = &setFile{desc: protodesc.ToFileDescriptorProto(standard.Desc)}
		return nil
	}
	source, err := c.find(path)
	if err == nil {
		return c.add(path, source)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if text, isBuiltin := (sourceFiles{schema: new(schema.Schema)}).text(path); isBuiltin {
		return c.add(path, schema.Source{Path: path, Text: text})
	}
	c.missing = append(c.missing, path)
	return nil
}

// check links the files as protoc does. A loader lets more pass, and knows no lines.
func (c *collector) check() error {
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(c), MaxParallelism: 1}
	_, err := compiler.Compile(context.Background(), mainPath)
	if at, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		err = fmt.Errorf("%s: %w", at.GetPosition().Filename, withLine(at))
	}
	if err != nil && len(c.missing) > 0 {
		imports := list(c.missing, func(path string) string { return path })
		return fmt.Errorf("%w; these imports weren't found, so give their directory with --import-path: %s", err, imports)
	}
	return err
}

// FindFileByPath implements protocompile.Resolver.
func (c *collector) FindFileByPath(path string) (protocompile.SearchResult, error) {
	result := c.parsed[path]
	if result == nil {
		return protocompile.SearchResult{}, fs.ErrNotExist
	}
	if len(c.missing) == 0 {
		return protocompile.SearchResult{ParseResult: result}, nil
	}
	result = protoparser.Clone(result)
	file := result.FileDescriptorProto()
	file.Service = nil
	dropImports(file, func(path string) bool { return c.set[path] == nil })
	return protocompile.SearchResult{ParseResult: result}, protorange.Range(file.ProtoReflect(), dropCustomOptions)
}
