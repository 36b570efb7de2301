package fs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestMapsAreTrue checks that each doc.go names the files of its package, and no others.
func TestMapsAreTrue(t *testing.T) {
	isMapped := func(name string) bool {
		return name != "doc.go" && !strings.HasSuffix(name, "_test.go")
	}
	for _, dir := range []string{".", "internal/caller", "internal/kernel", "internal/writing"} {
		doc, err := os.ReadFile(filepath.Join(dir, "doc.go"))
		if err != nil {
			t.Fatal(err)
		}
		named := regexp.MustCompile(`\w+\.go\b`).FindAllString(string(doc), -1)
		for _, name := range named {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				t.Error(err)
			}
		}
		files, _ := filepath.Glob(filepath.Join(dir, "*.go")) // the pattern is valid
		for _, file := range files {
			if name := filepath.Base(file); isMapped(name) && !slices.Contains(named, name) {
				t.Errorf("doc.go doesn't name %s", file)
			}
		}
	}
}
