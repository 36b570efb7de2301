package tree_test

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"klogfs/internal/backup/aside"
	"klogfs/internal/schema"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/tree"
)

// shapeSums has the checksum of the shape for each version, from 1 on. Don't change one that was released.
var shapeSums = []string{"a25ba352ea35f549", "b5e0b25fc0ff16e5", "62a4c189511540e0"}

// The hidden files can't change their names or fields without a new version. A new meaning needs one, too, but no test sees that.
func TestVersionFollowsShape(t *testing.T) {
	facts := append(constants(t), schema.Dir, schema.LatestSuffix)
	for name, v := range map[string]any{
		"status": tree.Status{}, "topic": tree.TopicStatus{}, "partition": tree.PartitionStatus{}, "request": tree.TopicRequest{},
		"end": tree.End{}, "gaps": tree.Gaps{}, "failure": tree.WriteFailure{}, "sample": activity.Sample{}, "newest": activity.Record{},
		"schema": schema.File{}, "subject": schema.Lookup{}, "set aside": aside.Entry{},
	} {
		facts = append(facts, jsonShape(name, reflect.TypeOf(v), nil)...)
	}
	for field := range reflect.TypeFor[tree.FetchHeader]().Fields() { // it is binary, so the order counts
		facts = append(facts, fmt.Sprint("fetch", field.Index, field.Name, field.Type))
	}
	slices.Sort(facts)
	sum := fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(facts, "\n"))))
	if sum != shapeSums[len(shapeSums)-1] {
		t.Errorf("the files that commands use in a mount have changed: raise tree.Version, and append %q to shapeSums", sum)
	}
	if want := strconv.Itoa(len(shapeSums)); tree.Version != want {
		t.Errorf("tree.Version is %s, but shapeSums ends with version %s", tree.Version, want)
	}
}

// constants returns the values of the package's exported constants: the names of files, their limits, and the ioctls.
func constants(t *testing.T) (values []string) {
	names, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				if c := spec.(*ast.ValueSpec); c.Names[0].IsExported() {
					values = append(values, types.ExprString(c.Values[0]))
				}
			}
		}
	}
	return values
}

// jsonShape returns a line for each value in the JSON of a type. The names of types, and the order of fields, don't count.
func jsonShape(at string, typ reflect.Type, outer []reflect.Type) (lines []string) {
	switch {
	case slices.Contains(outer, typ):
		return []string{at + " recurs"}
	case typ.Kind() == reflect.Pointer:
		return jsonShape(at, typ.Elem(), outer)
	case typ.Kind() == reflect.Slice, typ.Kind() == reflect.Map:
		return jsonShape(at+" "+typ.Kind().String(), typ.Elem(), outer)
	case typ.Kind() != reflect.Struct:
		return []string{at + " " + typ.Kind().String()}
	}
	outer = append(slices.Clip(outer), typ)
	for field := range typ.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" && field.Anonymous {
			lines = append(lines, jsonShape(at, field.Type, outer)...)
			continue
		}
		if name == "" {
			name = field.Name
		}
		if name != "-" && field.IsExported() {
			lines = append(lines, at+"."+name)
			lines = append(lines, jsonShape(at+"."+name, field.Type, outer)...)
		}
	}
	return lines
}
