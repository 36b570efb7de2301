package docs

import (
	"strings"
	"testing"
)

// TestMessagesExist checks that the code has each error of mirror, restore and buckets that the troubleshooting page quotes.
func TestMessagesExist(t *testing.T) {
	var code strings.Builder
	for name, content := range readFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			code.WriteString(content)
		}
	}
	page := readFiles(t, ".md")["docs/troubleshooting.md"]
	parts := strings.Split(page, "| message | what to do |\n| --- | --- |\n")
	if len(parts) != 3 {
		t.Fatal("the page lacks a table")
	}
	backups, _, _ := strings.Cut(parts[1], "\n\n")
	buckets, _, _ := strings.Cut(parts[2], "\n\n")
	for row := range strings.Lines(backups + "\n" + buckets) {
		message := strings.TrimSpace(strings.Split(row, "|")[1])
		if !strings.Contains(code.String(), message) {
			t.Errorf("no code says %q", message)
		}
	}
}
