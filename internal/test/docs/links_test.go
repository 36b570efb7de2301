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

// TestPagesAreIndexed checks that the README has a link to each page in docs.
func TestPagesAreIndexed(t *testing.T) {
	pages := readPages(t)
	links := pages["README.md"].links("README.md")
	for name := range pages {
		if strings.HasPrefix(name, "docs/") && !slices.Contains(links, link{file: name}) {
			t.Errorf("%s: add it to the table of pages in README.md", name)
		}
	}
}

// TestCodeNamesPages checks that the pages exist which help texts, comments and scripts name.
func TestCodeNamesPages(t *testing.T) {
	pages, pageName := readPages(t), regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
	for _, suffix := range []string{".go", ".sh", ".txtar", ".yml", ".yaml", "Makefile", "Containerfile"} {
		for name, content := range readFiles(t, suffix) {
			for _, named := range pageName.FindAllString(content, -1) {
				if _, ok := pages[named]; !ok {
					t.Errorf("%s: %s doesn't exist", name, named)
				}
			}
		}
	}
}
