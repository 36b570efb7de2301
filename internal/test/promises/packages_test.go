package promises

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// packages has the compiled packages of the module.
type packages struct {
	// own has those that the command uses.
	own  []listedPackage
	fset *token.FileSet
	types.Importer
}

func loadPackages(t *testing.T) *packages {
	t.Helper()
	dependOnSources(t)
	p := &packages{fset: token.NewFileSet()}
	exports := map[string]string{}
	for _, pkg := range goList(t, "-export", "-deps", "./internal/cli") {
		exports[pkg.ImportPath] = pkg.Export
		if strings.HasPrefix(pkg.ImportPath, "klogfs/") {
			p.own = append(p.own, pkg)
		}
	}
	p.Importer = importer.ForCompiler(p.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	return p
}

// dependOnSources lists all directories of the module. go test doesn't see what go list reads, but it runs a test again
// if a file has changed in a directory that the test has opened.
func dependOnSources(t *testing.T) {
	t.Helper()
	root := fixture.Root(t)
	check(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != root && (entry.Name() == "testdata" || entry.Name()[0] == '.') {
			return fs.SkipDir
		}
		return err
	}))
}

func goList(t *testing.T, arguments ...string) []listedPackage {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-buildvcs=false", "-json=ImportPath,Dir,Export,GoFiles"}, arguments...)...)
	cmd.Dir, cmd.Stderr = fixture.Root(t), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	var all []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var pkg listedPackage
		check(t, d.Decode(&pkg))
		all = append(all, pkg)
	}
	return all
}

// structs returns all struct types, also those within functions, of the packages whose source has one of some texts.
func (p *packages) structs(t *testing.T, texts []string) []*types.Struct {
	t.Helper()
	var all []*types.Struct
	for _, pkg := range p.own {
		if !slices.ContainsFunc(pkg.GoFiles, func(name string) bool {
			source := string(readFile(t, pkg.Dir, name))
			return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(source, text) })
		}) {
			continue
		}
		var files []*ast.File
		for _, name := range pkg.GoFiles {
			file, err := parser.ParseFile(p.fset, filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
			check(t, err)
			files = append(files, file)
		}
		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
		_, err := (&types.Config{Importer: p}).Check(pkg.ImportPath, p.fset, files, info)
		check(t, err)
		for expr, value := range info.Types {
			if _, ok := expr.(*ast.StructType); ok {
				all = append(all, value.Type.(*types.Struct))
			}
		}
	}
	return all
}
