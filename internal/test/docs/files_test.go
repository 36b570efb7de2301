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
		head := "## " + part.Title + "\n\n| path | what it is |\n| --- | --- |\n"
		section := regexp.MustCompile(regexp.QuoteMeta(head) + `(\|.*\n)*`)
		if !section.MatchString(want) {
			t.Fatalf("docs/files.md lacks:\n%s", head)
		}
		for _, f := range part.Files {
			head += fmt.Sprintf("| `%s` | %s |\n", strings.Join(f.Paths, "`<br>`"), f.About)
		}
		want = section.ReplaceAllLiteralString(want, head)
	}
	if *updateFiles {
		fixture.WriteFile(t, path, []byte(want))
	} else if diff := cmp.Diff(want, string(page)); diff != "" {
		t.Errorf("change fs/tree.go, and run this test with -update-files. docs/files.md must be (-) and is (+):\n%s", diff)
	}
}
