// Package docs tests that the documentation shows the code as it is.
package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

// TestArchitecture: docs/internals/architecture.md has a row for each folder of internal, and these stay few.
func TestArchitecture(t *testing.T) {
	const mostFolders = 19
	t.Chdir(fixture.Root(t))
	page, err := os.ReadFile("docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	var documented []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		for name := range strings.SplitSeq(row[1], "`, `") {
			documented = append(documented, "internal/"+name)
		}
	}
	slices.Sort(documented)
	folders, err := filepath.Glob("internal/*")
	if diff := cmp.Diff(folders, documented); err != nil || diff != "" || len(folders) > mostFolders {
		t.Errorf("%d folders, %v; they are (-), and the page has (+):\n%s", len(folders), err, diff)
	}
}

// TestLibraryPage: the commands in docs/store.md build and run examples/library as a module of its own.
func TestLibraryPage(t *testing.T) {
	fixture.Require(t, "bash")
	dir := t.TempDir()
	// go get may need modules that building this test hasn't downloaded. With the project's sums, it asks for nothing else.
	fixture.WriteFile(t, filepath.Join(dir, "go.sum"), []byte(readFiles(t, "go.sum")["go.sum"]))
	console.NewShell(t, dir, os.Environ(), "../klogfs", fixture.Root(t)).MustRun(t, console.Load(t, "docs/store.md", "Use it from Go")...)
}
