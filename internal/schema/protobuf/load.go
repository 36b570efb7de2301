package protobuf

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
)

// rootPath is the path of the schema itself, which a registry doesn't keep.
const rootPath = "(schema)"

// builtin has the files that a registry knows without a reference, except for those in standard.
//
//go:embed builtin
var builtin embed.FS

// standard finds the files that come with protoc, and no others.
var standard = protocompile.WithStandardImports(protocompile.ResolverFunc(func(string) (protocompile.SearchResult, error) {
	return protocompile.SearchResult{}, fs.ErrNotExist
}))

// A loader links a file and its imports, one after the other, so that the first error is always the same.
type loader struct {
	parser
	references map[string]string
	started    map[string]bool
	files      protoregistry.Files
	loaded     []protoreflect.FileDescriptor // each after its imports
}

func newLoader(references []schema.Reference) *loader {
	l := &loader{references: map[string]string{}, started: map[string]bool{}}
	for _, r := range references {
		l.references[r.Name] = r.Text
	}
	return l
}

func (l *loader) load(path, text string) (protoreflect.FileDescriptor, error) {
	l.started[path] = true
	source, err := l.parse(text)
	if err != nil {
		return nil, inFile(path, err)
	}
	source.Name = &path
	missing, err := l.loadImports(source)
	if err != nil {
		return nil, err
	}
	file, err := protodesc.NewFile(source, &l.files)
	if err != nil && missing != "" {
		err = fmt.Errorf("import %.60q has no reference, and %w", missing, err)
	}
	if err == nil {
		err = l.add(file)
	}
	return file, inFile(path, err)
}

func inFile(path string, err error) error {
	if err == nil || path == rootPath {
		return err
	}
	return fmt.Errorf("reference %.60q: %w", path, err)
}

func (l *loader) add(file protoreflect.FileDescriptor) error {
	l.loaded = append(l.loaded, file)
	return l.files.RegisterFile(file)
}

// loadImports loads the imports of a file. It removes those that are repeated or missing, because often only options need
// them, and returns the first missing one.
func (l *loader) loadImports(file *descriptorpb.FileDescriptorProto) (missing string, err error) {
	public, seen := map[int]bool{}, map[string]bool{}
	for _, i := range file.PublicDependency {
		public[int(i)] = true
	}
	paths := file.Dependency
	file.Dependency, file.PublicDependency = nil, nil
	for i, path := range paths {
		if seen[path] {
			continue
		}
		seen[path] = true
		switch err := l.loadImport(path); {
		case errors.Is(err, fs.ErrNotExist):
			if missing == "" {
				missing = path
			}
			continue
		case err != nil:
			return "", err
		case public[i]:
			file.PublicDependency = append(file.PublicDependency, int32(len(file.Dependency)))
		}
		file.Dependency = append(file.Dependency, path)
	}
	return missing, nil
}

// loadImport returns fs.ErrNotExist if nothing has the path.
func (l *loader) loadImport(path string) error {
	if _, err := l.files.FindFileByPath(path); err == nil {
		return nil
	}
	if l.started[path] {
		return fmt.Errorf("%.60q imports itself, directly or through other files", path)
	}
	if found, err := standard.FindFileByPath(path); err == nil {
		for i := range found.Desc.Imports().Len() {
			if err := l.loadImport(found.Desc.Imports().Get(i).Path()); err != nil {
				return err
			}
		}
		return l.add(found.Desc)
	}
	text, ok := l.references[path]
	if !ok {
		b, err := builtin.ReadFile("builtin/" + path)
		if err != nil {
			return fs.ErrNotExist
		}
		text = string(b)
	}
	_, err := l.load(path, text)
	return err
}
