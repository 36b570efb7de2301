package docs

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/fs"
	"klogfs/internal/test/fixture"
)

var updateFiles = flag.Bool("update-files", false, "rewrite the tables in docs/files.md")

// TestFilesPage checks that the tables of paths in docs/files.md are those of fs.Tree, from which klogfs(5) is made.
func TestFilesPage(t *testing.T) {
	path := filepath.Join(fixture.Root(t), "docs/files.md")
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := string(page)
	for _, part := range fs.Tree() {
		table := "| path | what it is |\n| --- | --- |\n"
		section := regexp.MustCompile(`(?s)## ` + regexp.QuoteMeta(part.Title) + `\n.*?(` + regexp.QuoteMeta(table) + `(?:\|[^\n]*\n)*)`)
		found := section.FindStringSubmatchIndex(want)
		if found == nil {
			t.Fatalf("docs/files.md lacks a table of paths under %q", part.Title)
		}
		for _, f := range part.Files {
			table += fmt.Sprintf("| `%s` | %s |\n", strings.Join(f.Paths, "`<br>`"), f.About)
		}
		want = want[:found[2]] + table + want[found[3]:]
	}
	if *updateFiles {
		fixture.WriteFile(t, path, []byte(want))
	} else if diff := cmp.Diff(want, string(page)); diff != "" {
		t.Errorf("change fs/tree.go, and run this test with -update-files. docs/files.md must be (-) and is (+):\n%s", diff)
	}
}
