package docs

import (
	"strings"
	"testing"
)

// TestMessagesExist checks that the code has each error of mirror and restore that the troubleshooting page quotes.
func TestMessagesExist(t *testing.T) {
	var code strings.Builder
	for name, content := range readFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			code.WriteString(content)
		}
	}
	page := readFiles(t, ".md")["docs/troubleshooting.md"]
	_, rest, found := strings.Cut(page, "| message | what to do |\n| --- | --- |\n")
	if !found {
		t.Fatal("the page lacks the table")
	}
	table, _, _ := strings.Cut(rest, "\n\n")
	for row := range strings.Lines(table) {
		message := strings.TrimSpace(strings.Split(row, "|")[1])
		if !strings.Contains(code.String(), message) {
			t.Errorf("no code says %q", message)
		}
	}
}
