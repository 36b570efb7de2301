package docs

import (
	"cmp"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// fileName matches the name of a Go file without a directory. It may have a wildcard.
var fileName = regexp.MustCompile(`[\s(]([\w*]+\.go)\b`)

// TestMapsAreTrue checks that a package comment with a map names all files of its package, and no others.
func TestMapsAreTrue(t *testing.T) {
	const leastFiles = 3 // fewer names are no map
	maps := 0
	err := filepath.WalkDir(fixture.Root(t), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() == "testdata" {
			return cmp.Or(err, fs.SkipDir)
		}
		if filepath.Ext(path) != ".go" {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		var named []string
		for _, match := range fileName.FindAllStringSubmatch(file.Doc.Text(), -1) {
			named = append(named, match[1])
		}
		if len(named) >= leastFiles {
			maps++
			checkMap(t, path, named)
		}
		return nil
	})
	if err != nil || maps == 0 {
		t.Fatalf("found %d maps: %v", maps, err)
	}
}

// checkMap compares the names in the package comment of a file with the files beside it.
func checkMap(t *testing.T, path string, named []string) {
	dir := filepath.Dir(path)
	mapped := []string{path}
	for _, name := range named {
		files, _ := filepath.Glob(filepath.Join(dir, name)) // the pattern is valid
		if len(files) == 0 {
			t.Errorf("%s names %s, which doesn't exist", path, name)
		}
		mapped = append(mapped, files...)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") && !slices.Contains(mapped, file) {
			t.Errorf("%s doesn't name %s", path, filepath.Base(file))
		}
	}
}
