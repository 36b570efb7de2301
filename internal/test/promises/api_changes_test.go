package promises

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// sources has the source of some packages of the module, by their directories.
type sources map[string]string

// TestAPIChanges checks which changes of a package count as breaks.
func TestAPIChanges(t *testing.T) {
	const (
		record = "type Record struct{ Key []byte; N int }; func (r Record) Len() int { return 0 };"
		uses   = "func Read(from int) *Record { return nil };"
		hidden = "type handle struct{ FD int }; func (*handle) Close() {}; func Open() *handle { return nil };"
		cache  = "type Cache[K comparable] struct{ Last K }; func (*Cache[K]) Get(K) {};"
		inner  = `import "klogfs/internal/x";`
	)
	for _, tt := range []struct {
		name, old string
		now       sources
		// gone is the beginning of a fact that must be reported. If it is empty, the change is compatible.
		gone string
	}{
		{"removed function", record + uses, sources{"p": record}, "p.Read func"},
		{"removed package", record, sources{"q": record}, "p package"},
		{"changed signature", "func F(int) {}", sources{"p": "func F(int64) {}"}, "p.F func(int)"},
		{"variadic parameter", "func F([]int) {}", sources{"p": "func F(...int) {}"}, "p.F func([]int)"},
		{"changed constant", "const C = 1", sources{"p": "const C = 2"}, "p.C const untyped int = 1"},
		{"grown interface", "type I interface{ A() }", sources{"p": "type I interface{ A(); B() }"}, "p.I is implemented by {A}"},
		{"sealed interface", "type I interface{ A() }", sources{"p": "type I interface{ A(); b() }"}, "p.I is implemented by {A}"},
		{"no longer comparable", "type T struct{}", sources{"p": "type T struct{ f func() }"}, "p.T is comparable"},
		{"pointer receiver", "type T int; func (T) M() {}", sources{"p": "type T int; func (*T) M() {}"}, "p.T.M method"},
		{"lost promoted method", "type e int; func (e) M() {}; type T struct{ e }", sources{"p": "type T struct{}"}, "p.T.M method"},
		{"lost promoted field", "type e struct{ F int }; type T struct{ *e }", sources{"p": "type T struct{}"}, "p.T.F promoted field"},
		{"lost method of a result", hidden, sources{"p": strings.Replace(hidden, "Close", "close", 1)}, "{p.Open#1}.Close"},
		{"alias becomes a type", "type A int; type B = A", sources{"p": "type A int; type B A"}, "p.B = p.A"},
		{"lost field behind an alias", record, sources{
			"p": inner + "type Record = x.Record", "internal/x": strings.Replace(record, "N int", "", 1),
		}, "p.Record.N field"},

		{"renamed parameter", record + uses, sources{"p": record + strings.Replace(uses, "from", "offset", 1)}, ""},
		{"new members", "type T struct{ A int }", sources{"p": "type T struct{ A, B int }; func (T) M() {}"}, ""},
		{"grown sealed interface", "type I interface{ a() }", sources{"p": "type I interface{ a(); B() }"}, ""},
		{"value receiver", "type T int; func (*T) M() {}", sources{"p": "type T int; func (T) M() {}"}, ""},
		{"move to an internal package", record + uses, sources{
			"p": inner + "type Record = x.Entry; func Read(int) *x.Entry { return nil }", "internal/x": strings.ReplaceAll(record, "Record", "Entry"),
		}, ""},
		{"move to a public package", record + uses, sources{"p": `import "klogfs/a"; type Record = a.Record;` + uses, "a": record}, ""},
		{"move of a generic type", cache, sources{"p": inner + "type Cache[Key comparable] = x.Cache[Key]", "internal/x": cache}, ""},
		{"new name for a result", hidden, sources{"p": strings.ReplaceAll(hidden, "handle", "Handle")}, ""},
		{"changed type that nobody can pass", "type h int; func (h) M() {}; func F(h) {}", sources{"p": "type h int; func F(h) {}"}, ""},
		{"new use of a result", hidden, sources{"p": hidden + "func Create() *handle { return nil }"}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			saved := describeAPI(sources{"p": tt.old}.public(t), nil)
			now := describeAPI(tt.now.public(t), saved)
			gone := saved.without(now)
			if tt.gone != "" {
				if !slices.ContainsFunc(gone, func(fact string) bool { return strings.HasPrefix(fact, tt.gone) }) {
					t.Errorf("the breaks are %q, want %q", gone, tt.gone)
				}
				return
			}
			if len(gone) > 0 {
				t.Errorf("a compatible change breaks %q", gone)
			}
			if again := describeAPI(tt.now.public(t), now); !maps.Equal(again, now) {
				t.Errorf("after -update, %q becomes %q", now.without(again), again.without(now))
			}
		})
	}
}

// public type-checks the sources, and returns the public packages.
func (s sources) public(t *testing.T) []*types.Package {
	t.Helper()
	var public []*types.Package
	checked := checkedPackages{}
	for _, dir := range slices.Sorted(maps.Keys(s)) { // packages import only those that sort before them
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, dir, "package "+path.Base(dir)+";"+s[dir], 0)
		check(t, err)
		pkg, err := (&types.Config{Importer: checked}).Check(module+"/"+dir, fset, []*ast.File{file}, nil)
		check(t, err)
		checked[pkg.Path()] = pkg
		if !strings.HasPrefix(dir, "internal/") {
			public = append(public, pkg)
		}
	}
	return public
}

// checkedPackages is a types.Importer.
type checkedPackages map[string]*types.Package

// Import returns a package.
func (c checkedPackages) Import(path string) (*types.Package, error) { return c[path], nil }
