package docs

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark/ast"

	"klogfs/internal/test/fixture"
)

// link is a link to a file of the project.
type link struct{ file, anchor string }

// htmlLink matches the target of a link or an image in HTML.
var htmlLink = regexp.MustCompile(`<\w[^<>]*\s(?:href|src|srcset)="([^"]+)"`)

// links returns the relative links of the page with a name, including those of its images.
func (p page) links(name string) []link {
	var targets []string
	for _, l := range find[*ast.Link](p.root) {
		targets = append(targets, string(l.Destination))
	}
	for _, image := range find[*ast.Image](p.root) {
		targets = append(targets, string(image.Destination))
	}
	for _, match := range htmlLink.FindAllSubmatch(p.source, -1) {
		targets = append(targets, string(match[1]))
	}
	var links []link
	for _, target := range targets {
		if file, anchor, _ := strings.Cut(target, "#"); file == "" {
			links = append(links, link{name, anchor})
		} else if !strings.Contains(file, ":") {
			links = append(links, link{path.Join(path.Dir(name), file), anchor})
		}
	}
	return links
}

// notInAnchor matches what GitHub drops from a heading to get its anchor.
var notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)

func (p page) anchors() []string {
	var anchors []string
	for _, heading := range find[*ast.Heading](p.root) {
		base := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(p.text(heading)), ""), " ", "-")
		anchor := base
		for n := 1; slices.Contains(anchors, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

// TestLinks checks that each relative link leads to a file, and to a heading if it has an anchor.
func TestLinks(t *testing.T) {
	t.Chdir(fixture.Root(t))
	pages := readPages(t)
	for name, p := range pages {
		for _, l := range p.links(name) {
			if _, err := os.Stat(l.file); err != nil {
				t.Errorf("%s: broken link: %v", name, err)
			} else if target, ok := pages[l.file]; ok && l.anchor != "" && !slices.Contains(target.anchors(), l.anchor) {
				t.Errorf("%s: broken link: %s has no heading #%s", name, l.file, l.anchor)
			}
		}
	}
}

// indexes are the pages that lead readers to the others.
var indexes = []string{"docs/README.md", "docs/semantics.md", "docs/format/directory.md"}

// TestPagesAreIndexed checks that readers can find each page in docs.
func TestPagesAreIndexed(t *testing.T) {
	pages, linked := readPages(t), map[string]bool{indexes[0]: true}
	for _, index := range indexes {
		p, ok := pages[index]
		if !ok || !linked[index] {
			t.Fatalf("%s is missing, or %s has no link to it", index, indexes[0])
		}
		for _, l := range p.links(index) {
			linked[l.file] = true
		}
	}
	for name := range pages {
		if strings.HasPrefix(name, "docs/") && !linked[name] {
			t.Errorf("%s: add a link to it in one of %v", name, indexes)
		}
	}
}
