package docs

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"

	"klogfs/internal/test/fixture"
)

// readFiles returns the project's files whose names have a suffix, by their paths from the root.
func readFiles(t *testing.T, suffix string) map[string]string {
	t.Helper()
	root, files := os.DirFS(fixture.Root(t)), map[string]string{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist"}, name):
			return fs.SkipDir
		case entry.IsDir() || !strings.HasSuffix(name, suffix):
			return nil
		}
		content, err := fs.ReadFile(root, name)
		files[name] = string(content)
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files *%s: %v", len(files), suffix, err)
	}
	return files
}

// page is a parsed Markdown file.
type page struct {
	source []byte
	root   ast.Node
}

// readPages returns all Markdown files, by their paths from the root.
func readPages(t *testing.T) map[string]page {
	t.Helper()
	pages := map[string]page{}
	for name, content := range readFiles(t, ".md") {
		pages[name] = parsePage(content)
	}
	return pages
}

func parsePage(content string) page {
	source := []byte(content)
	return page{source, goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))}
}

// isManual reports whether a Markdown file is for users, so that its commands must be tested.
func isManual(name string) bool {
	return name == "README.md" || strings.HasPrefix(name, "docs/") || path.Dir(name) == "examples"
}

// find returns the nodes of a type below a node.
func find[T ast.Node](node ast.Node) []T {
	var found []T
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		if n, ok := child.(T); ok {
			found = append(found, n)
		}
		found = append(found, find[T](child)...)
	}
	return found
}

// text returns the text of a node, without markup.
func (p page) text(node ast.Node) string {
	var b strings.Builder
	for _, t := range find[*ast.Text](node) {
		b.Write(t.Value(p.source))
	}
	return strings.ReplaceAll(b.String(), "\n", " ")
}

// code returns the texts in backticks below a node.
func (p page) code(node ast.Node) []string {
	var spans []string
	for _, span := range find[*ast.CodeSpan](node) {
		spans = append(spans, p.text(span))
	}
	return spans
}
