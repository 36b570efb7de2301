package protobuf

import (
	"cmp"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"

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

// findStandard finds the files that come with protoc, and no others.
func findStandard(path string) (protocompile.SearchResult, error) {
	none := protocompile.ResolverFunc(func(string) (protocompile.SearchResult, error) {
		return protocompile.SearchResult{}, fs.ErrNotExist
	})
	return protocompile.WithStandardImports(none).FindFileByPath(path)
}

// A loader links a file and its imports, one after the other, so that the first error is always the same.
type loader struct {
	parser
	references map[string]string
	symbols    map[string]symbol
	// exports has the paths that become visible by importing a path. They are nil while the file is being loaded.
	exports map[string]map[string]bool
	// standsFor has the public import of each file that has only one, and no message.
	standsFor map[string]string
	files     protoregistry.Files
	loaded    []protoreflect.FileDescriptor // each after its imports
	notes     *notes                        // nil unless the schema is for an encoder
}

func newLoader(references []schema.Reference) *loader {
	l := &loader{references: map[string]string{}, symbols: map[string]symbol{}, exports: map[string]map[string]bool{}}
	l.standsFor = map[string]string{}
	l.unwritten = map[protoreflect.FullName]bool{}
	for _, r := range references {
		l.references[r.Name] = r.Text
	}
	return l
}

func (l *loader) load(path, text string) error {
	file, err := l.parse(text)
	if err != nil {
		return inFile(path, err)
	}
	return l.link(path, file)
}

// loadImport loads a file unless that was done before. It returns false if no file has the path.
func (l *loader) loadImport(path string) (bool, error) {
	if exports, ok := l.exports[path]; ok && exports == nil {
		return false, fmt.Errorf("%.60q imports itself, directly or through other files", path)
	} else if ok {
		return true, nil
	}
	found, err := findStandard(path)
	if err == nil {
		return true, l.link(path, protodesc.ToFileDescriptorProto(found.Desc))
	}
	if text, ok := l.references[path]; ok {
		return true, l.load(path, text)
	}
	if text, err := builtin.ReadFile("builtin/" + path); err == nil {
		return true, l.load(path, string(text))
	}
	return false, nil
}

// link loads the imports of a file and adds it. A missing import is no error, because often only options need it.
func (l *loader) link(path string, file *descriptorpb.FileDescriptorProto) error {
	l.exports[path] = nil
	visible, exports, missing := map[string]bool{}, map[string]bool{path: true}, ""
	for _, dependency := range slices.Compact(slices.Sorted(slices.Values(file.Dependency))) {
		if found, err := l.loadImport(dependency); err != nil {
			return err
		} else if !found {
			missing = cmp.Or(missing, dependency)
		}
		maps.Copy(visible, l.exports[dependency])
	}
	public := publicImports(file)
	for _, dependency := range public {
		if !exports[dependency] {
			maps.Copy(exports, l.exports[dependency])
		}
	}
	if len(public) == 1 && len(file.MessageType) == 0 {
		l.standsFor[path] = public[0]
	}
	l.exports[path] = exports
	// Package protodesc would take exponential time to follow public imports.
	file.Name, file.Dependency, file.PublicDependency = &path, slices.Sorted(maps.Keys(visible)), nil
	if l.notes != nil {
		l.notes.add(protoreflect.FullName(file.GetPackage()), file.MessageType, file.EnumType, file.Extension)
	}
	simplifyFile(file)
	if err := (names{l.symbols, path, visible}).resolveFile(file); err != nil {
		if missing != "" {
			err = fmt.Errorf("import %.60q has no reference, and %w", missing, err)
		}
		return inFile(path, err)
	}
	linked, err := protodesc.NewFile(file, &l.files)
	if err != nil {
		return inFile(path, err)
	}
	l.loaded = append(l.loaded, linked)
	return inFile(path, l.files.RegisterFile(linked))
}

// publicImports returns the paths that a file imports with "import public", each once.
func publicImports(file *descriptorpb.FileDescriptorProto) (paths []string) {
	for _, i := range file.PublicDependency {
		if i >= 0 && int(i) < len(file.Dependency) {
			paths = append(paths, file.Dependency[i])
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// ownFile returns the file whose messages the indexes of a payload count. For Confluent's serializers, a schema that has
// only a public import stands for the imported file.
func (l *loader) ownFile() (protoreflect.FileDescriptor, error) {
	path := rootPath
	for l.standsFor[path] != "" { // loadImport has refused cycles
		path = l.standsFor[path]
	}
	file, err := l.files.FindFileByPath(path)
	if err != nil {
		return nil, fmt.Errorf("it defines no message, and import %.60q has no reference", path)
	}
	return file, nil
}

func inFile(path string, err error) error {
	if err == nil || path == rootPath {
		return err
	}
	return fmt.Errorf("reference %.60q: %w", path, err)
}
