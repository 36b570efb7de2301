// Package docs tests that the documentation shows the code as it is.
package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

// TestArchitecture: docs/architecture.md lists the packages, with their purposes and imports, as
// they are.
func TestArchitecture(t *testing.T) {
	t.Chdir(fixture.Root(t))
	page, err := os.ReadFile("docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, documented, ok := strings.Cut(string(page), "| --- | --- | --- |\n")
	if !ok {
		t.Fatal("docs/architecture.md has no list of packages")
	}
	list := exec.Command("go", "list", "-f", `{{.ImportPath}}|{{.Doc}}|{{join .Imports " "}}`, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		name, inModule := strings.CutPrefix(fields[0], "klogfs/")
		if !inModule || strings.HasPrefix(name, "internal/") || strings.HasPrefix(name, "examples/") {
			continue
		}
		_, purpose, _ := strings.Cut(strings.TrimPrefix(fields[1], "Package "), " ")
		var imports []string
		for path := range strings.FieldsSeq(fields[2]) {
			if own, ok := strings.CutPrefix(path, "klogfs/"); ok {
				imports = append(imports, strings.TrimPrefix(own, "logstore/"))
			}
		}
		fmt.Fprintf(&want, "| `%s` | %s | %s |\n", name, purpose, strings.Join(imports, ", "))
	}
	if diff := cmp.Diff(want.String(), documented); diff != "" {
		t.Errorf("the list of packages in docs/architecture.md must be (-) and is (+):\n%s", diff)
	}
}

// TestLibraryPage: docs/library.md shows examples/library/main.go, and its commands run that program.
func TestLibraryPage(t *testing.T) {
	t.Chdir(fixture.Root(t))
	page, err := os.ReadFile("docs/library.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("examples/library/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "```go\n"+string(program)+"```\n") {
		t.Error("the program in docs/library.md is not that in examples/library/main.go")
	}

	fixture.Require(t, "bash")
	dir := t.TempDir()
	fixture.WriteFile(t, filepath.Join(dir, "main.go"), program)
	// go get may need modules that building this test hasn't downloaded. With the project's sums, it asks for nothing else.
	fixture.WriteFile(t, filepath.Join(dir, "go.sum"), []byte(readFiles(t, "go.sum")["go.sum"]))
	console.NewShell(t, dir, os.Environ(), "../klogfs", fixture.Root(t)).MustRun(t, console.Load(t, "docs/library.md")...)
}
