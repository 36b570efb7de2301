package docs

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
	"github.com/yuin/goldmark/ast"

	klogfs "klogfs/internal/cli"
)

var (
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Benchmark)\w+)\(`)
	// testName matches the name of a Go test, perhaps with a subtest, or that of a script in internal/test/e2e.
	testName = regexp.MustCompile(`^(?:((?:Test|Fuzz|Benchmark)[A-Z]\w*)(?:/.+)?|(\w+\.txtar))$`)
	// date matches a day in a sentence. Examples of times are in backticks.
	date = regexp.MustCompile(`20\d\d-\d\d-\d\d|(January|February|March|April|May|June|July|August|September|October|November|December)( \d\d?,)? 20\d\d`)
)

// isForUsers reports whether a Markdown file is a page of the manual that isn't for contributors.
func isForUsers(name string) bool { return isManual(name) && path.Dir(name) != "docs/internals" }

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
	return tests
}

// TestNamedTests checks that only the pages for contributors name tests, and that these exist.
func TestNamedTests(t *testing.T) {
	tests := existingTests(t)
	for name, p := range readPages(t) {
		for _, code := range p.code(p.root) {
			switch match := testName.FindStringSubmatch(code); {
			case match == nil:
			case isForUsers(name):
				t.Errorf("%s is for users, but names the test %s", name, code)
			case !tests[match[1]+match[2]]:
				t.Errorf("%s: the test %s doesn't exist", name, code)
			}
		}
	}
}

// TestUsersNeedNothingInternal checks that users need no file from internal. Only the benchmarks are there.
func TestUsersNeedNothingInternal(t *testing.T) {
	for name, content := range readFiles(t, ".md") {
		if isForUsers(name) && name != "docs/speed.md" && strings.Contains(content, "internal/") {
			t.Errorf("%s is for users, but names a file in internal/", name)
		}
	}
}

// TestNoDates checks that the manual describes the present.
func TestNoDates(t *testing.T) {
	for name, p := range readPages(t) {
		for _, text := range find[*ast.Text](p.root) {
			if found := date.Find(text.Value(p.source)); found != nil && isManual(name) && text.Parent().Kind() != ast.KindCodeSpan {
				t.Errorf("%s has the date %s: leave history to the commits", name, found)
			}
		}
	}
}

// TestLength checks that each command has a help text, and counts the words of the manual for the summary of make test. The count
// has no limit, because writers would meet it by squeezing sentences.
func TestLength(t *testing.T) {
	inPages := 0
	for name, content := range readFiles(t, ".md") {
		if isManual(name) || path.Dir(name) == "." {
			inPages += len(strings.Fields(content))
		}
	}
	inHelp := wordsOfHelp(t, nil, klogfs.App().Commands)
	t.Attr("manual", fmt.Sprintf("%d words: %d in the pages, and %d in --help", inPages+inHelp, inPages, inHelp))
}

// wordsOfHelp counts the words in the help of a command, and of all commands below it.
func wordsOfHelp(t *testing.T, command []string, subcommands []*cli.Command) int {
	t.Helper()
	words := len(strings.Fields(help(command...)))
	if words == 0 {
		t.Errorf("the command %q has no help", command)
	}
	for _, sub := range subcommands {
		if !sub.Hidden {
			words += wordsOfHelp(t, append(slices.Clone(command), sub.Name), sub.Subcommands)
		}
	}
	return words
}
