package docs

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestFigures: the figures in docs/internals/testing.md are those of the tests.
func TestFigures(t *testing.T) {
	truth := fixture.Unpack(t, "truth")
	t.Chdir(fixture.Root(t))
	consumed := contentsBySuffix(t, truth, ".read_uncommitted.jsonl")
	tests := bytes.Join(contentsBySuffix(t, ".", "_test.go"), nil)
	figures := []string{
		fmt.Sprintf("%d fuzz targets", len(regexp.MustCompile(`(?m)^func Fuzz`).FindAll(tests, -1))),
		fmt.Sprintf("%d records in %d partitions", bytes.Count(bytes.Join(consumed, nil), []byte("\n")), len(consumed)),
		figureIn(t, "internal/test/e2e/kill_test.go", `crashes\(t, (\d+),`) + " kills",
		figureIn(t, "internal/test/e2e/powercut_test.go", `crashes\(t, (\d+),`) + " power failures",
		figureIn(t, "Makefile", `FUZZTIME \?= (\d+)x`) + " inputs",
	}
	page, err := os.ReadFile("docs/internals/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	// Ignore line breaks, and the commas in numbers.
	text := strings.Join(strings.Fields(strings.ReplaceAll(string(page), ",", "")), " ")
	for _, figure := range figures {
		if !strings.Contains(text, " "+figure) {
			t.Errorf("docs/internals/testing.md must say %q", figure)
		}
	}
}

// figureIn returns what the group of a regular expression matches in a file.
func figureIn(t *testing.T, name, pattern string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindSubmatch(content)
	if match == nil {
		t.Fatalf("%s has no match for %s", name, pattern)
	}
	return string(match[1])
}

// contentsBySuffix returns the contents of the files below a directory whose names end with suffix.
func contentsBySuffix(t *testing.T, dir, suffix string) [][]byte {
	t.Helper()
	var contents [][]byte
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, suffix) {
			return err
		}
		content, err := os.ReadFile(name)
		contents = append(contents, content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return contents
}
