package schemafile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"klogfs/internal/schema"
)

// protoImports returns a function that finds the imports of a file. Their paths begin at the root of a project. Unless that is an
// import path, it is the file's directory, one above it, or the working directory.
func protoImports(file string, importPaths []string) func(string) (schema.Source, error) {
	nearby := append(ancestors(file), ".")
	return func(path string) (schema.Source, error) {
		found, err := readAll(importPaths, path)
		if err != nil {
			return schema.Source{}, err
		}
		if len(found) > 0 {
			return found[0], nil
		}
		found, err = readAll(nearby, path)
		if err != nil {
			return schema.Source{}, err
		}
		return only(found)
	}
}

// readAll returns the files that have a path below any of some directories.
func readAll(roots []string, path string) (found []schema.Source, _ error) {
	for _, root := range roots {
		source, err := readSource(filepath.Join(root, path))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found = append(found, source)
	}
	return found, nil
}

// ancestors returns the directory of a file, and all above it.
func ancestors(file string) []string {
	dirs := []string{filepath.Dir(file)}
	dir, err := filepath.Abs(dirs[0])
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		dirs = append(dirs, dir)
	}
	return dirs
}

// only returns the first of some files, unless they differ.
func only(found []schema.Source) (schema.Source, error) {
	if len(found) == 0 {
		return schema.Source{}, fs.ErrNotExist
	}
	for _, other := range found {
		if other.Text != found[0].Text {
			return other, fmt.Errorf("both %s and %s could be imported; give --import-path a directory that has only the right one", found[0].Path, other.Path)
		}
	}
	return found[0], nil
}

// avroImports returns a function that finds the file for a named type. Avro has no imports, so it looks into each .avsc file.
func avroImports(file string, importPaths []string) func(...string) (schema.Source, error) {
	dirs := slices.Concat(importPaths, []string{filepath.Dir(file)})
	var indexes []func() (avroIndex, error)
	for _, dir := range dirs {
		indexes = append(indexes, sync.OnceValues(func() (avroIndex, error) { return indexAvro(dir) }))
	}
	return func(names ...string) (schema.Source, error) {
		none := fmt.Errorf("no .avsc file in %s defines it at its top; correct the name, or give --import-path", strings.Join(dirs, ", "))
		for _, read := range indexes {
			index, err := read()
			if err != nil {
				return schema.Source{}, err
			}
			for _, name := range names {
				if found := index.byName[name]; found != nil {
					return only(found)
				}
			}
			if index.unread != "" {
				none = fmt.Errorf("%w; %s can't be read as a schema", none, index.unread)
			}
		}
		return schema.Source{}, none
	}
}

// An avroIndex has the files of a directory by the full names of their top-level types.
type avroIndex struct {
	byName map[string][]schema.Source
	// unread is the path of a bad file. That matters only if a type is missing.
	unread string
}

func indexAvro(dir string) (avroIndex, error) {
	entries, err := os.ReadDir(dir)
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !strings.EqualFold(filepath.Ext(e.Name()), ".avsc") })
	index := avroIndex{byName: map[string][]schema.Source{}}
	for _, entry := range entries {
		source, err := readAvro(filepath.Join(dir, entry.Name()))
		if err != nil || !json.Valid([]byte(source.Text)) {
			index.unread = source.Path
		}
		for _, name := range topNames([]byte(source.Text)) {
			index.byName[name] = append(index.byName[name], source)
		}
	}
	return index, err
}

// topNames returns the full name of the type in a text, or those of the types in its array.
func topNames(text []byte) (names []string) {
	var types []json.RawMessage
	if json.Unmarshal(text, &types) != nil {
		types = []json.RawMessage{text}
	}
	for _, raw := range types {
		var t struct{ Name, Namespace string }
		switch {
		case json.Unmarshal(raw, &t) != nil || t.Name == "":
		case t.Namespace == "" || strings.Contains(t.Name, "."):
			names = append(names, t.Name)
		default:
			names = append(names, t.Namespace+"."+t.Name)
		}
	}
	return names
}
