package docs

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	table "github.com/yuin/goldmark/extension/ast"
)

var (
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Benchmark)\w+)\(`)
	// testName matches the name of a Go test, perhaps with a subtest, or that of a script in internal/test/e2e.
	testName = regexp.MustCompile(`^(?:((?:Test|Fuzz|Benchmark)[A-Z]\w*)(?:/.+)?|(\w+\.txtar))$`)
)

// existingTests returns the names of all test functions and scripts.
func existingTests(t *testing.T) map[string]bool {
	t.Helper()
	tests := map[string]bool{}
	for _, source := range readFiles(t, "_test.go") {
		for _, match := range testFunction.FindAllStringSubmatch(source, -1) {
			tests[match[1]] = true
		}
	}
	for name := range readFiles(t, ".txtar") {
		tests[path.Base(name)] = true
	}
	for name := range readFiles(t, ".txt") {
		if script, ok := strings.CutPrefix(name, "internal/test/interop/testdata/sources/"); ok {
			tests[script] = true
		}
	}
	return tests
}

// TestNamedTestsExist checks the names of tests on all pages.
func TestNamedTestsExist(t *testing.T) {
	tests := existingTests(t)
	for name, p := range readPages(t) {
		for _, code := range p.code(p.root) {
			if match := testName.FindStringSubmatch(code); match != nil && !tests[match[1]+match[2]] {
				t.Errorf("%s: the test %s doesn't exist", name, code)
			}
		}
	}
}

// TestRowsNameTests checks that the last cell of each row in docs/semantics names a test.
func TestRowsNameTests(t *testing.T) {
	tests, rows := existingTests(t), 0
	isTest := func(code string) bool { return tests[code] || testName.MatchString(code) }
	for name, p := range readPages(t) {
		if path.Dir(name) != "docs/semantics" {
			continue
		}
		for _, row := range find[*table.TableRow](p.root) {
			rows++
			named := p.code(row.LastChild())
			if !slices.ContainsFunc(named, isTest) {
				t.Errorf("%s: the row %q names no test", name, p.text(row.FirstChild()))
			}
			for _, code := range named {
				if strings.HasSuffix(code, ".txt") && !tests[code] {
					t.Errorf("%s: the script %s doesn't exist", name, code)
				}
			}
		}
	}
	if rows == 0 {
		t.Error("docs/semantics has no tables")
	}
}
