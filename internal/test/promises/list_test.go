package promises

import (
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

var update = flag.Bool("update", false, "rewrite the lists in testdata/promises")

// facts is a set of lines, each of which a program may rely on. A compatible change must only add facts. So what may
// become stricter is a fact of its own: a field has a type, and it is always present.
type facts map[string]bool

func (f facts) add(format string, a ...any) { f[fmt.Sprintf(format, a...)] = true }

// without returns the facts that other doesn't have, in order.
func (f facts) without(other facts) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(line string) bool { return other[line] })
}

func readList(t *testing.T, file string) facts {
	t.Helper()
	saved := facts{}
	for line := range strings.Lines(string(readFile(t, file))) {
		saved[strings.TrimSuffix(line, "\n")] = true
	}
	return saved
}

// hold fails unless a list in testdata/promises has exactly the facts that are true now.
func hold(t *testing.T, list string, now facts) {
	t.Helper()
	if t.Failed() {
		t.FailNow() // the facts may be incomplete
	}
	check(t, compareList(t, filepath.Join(dataDir(t), list), now, *update))
}

// compareList compares a saved list with the facts. If save is set, it saves the facts instead.
func compareList(t *testing.T, file string, now facts, save bool) error {
	t.Helper()
	saved, name := readList(t, file), "testdata/promises/"+filepath.Base(file)
	gone, added := saved.without(now), now.without(saved)
	const command = "go test ./internal/test/promises -update"
	switch {
	case save:
		fixture.WriteFile(t, file, []byte(marked("", now.without(nil))))
	case len(gone) > 0:
		return fmt.Errorf("programs may rely on these lines of %s, which are gone or have changed:\n%s\n"+
			"If users gain by that, make the old use fail loudly, add the upgrade step to CHANGELOG.md, and run: %s",
			name, marked("- ", gone)+marked("+ ", added), command)
	case len(added) > 0:
		return fmt.Errorf("these lines are new in %s:\n%s\nTo save them, run: %s", name, marked("+ ", added), command)
	}
	return nil
}

func marked(mark string, lines []string) string {
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(mark + line + "\n")
	}
	return text.String()
}

// Each change of a list fails until -update saves it. If a line is gone, the error asks for an upgrade step.
func TestListChanges(t *testing.T) {
	const saved = "a\nc\n"
	for name, tt := range map[string]struct {
		now           facts
		save          bool
		message, file string
	}{
		"same":                {facts{"a": true, "c": true}, false, "<nil>", saved},
		"new":                 {facts{"a": true, "b": true, "c": true}, false, "+ b\n", saved},
		"new with -update":    {facts{"a": true, "b": true, "c": true}, true, "<nil>", "a\nb\nc\n"},
		"gone":                {facts{"a": true}, false, "- c\n", saved},
		"change":              {facts{"a": true, "d": true}, false, "- c\n+ d\n", saved},
		"upgrade step":        {facts{"a": true}, false, "upgrade step to CHANGELOG.md", saved},
		"change with -update": {facts{"a": true, "d": true}, true, "<nil>", "a\nd\n"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "list.txt")
			fixture.WriteFile(t, file, []byte(saved))
			if err := compareList(t, file, tt.now, tt.save); !strings.Contains(fmt.Sprint(err), tt.message) {
				t.Errorf("got the error %v, want %q", err, tt.message)
			}
			if got := string(readFile(t, file)); got != tt.file {
				t.Errorf("the list is %q, want %q", got, tt.file)
			}
		})
	}
}
