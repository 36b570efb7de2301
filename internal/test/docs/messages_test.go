package docs

import (
	"strings"
	"testing"
)

// TestMessagesExist checks that the code has each error of logins, mirror, restore and buckets that the troubleshooting page quotes.
func TestMessagesExist(t *testing.T) {
	var code strings.Builder
	for name, content := range readFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			code.WriteString(content)
		}
	}
	page := readFiles(t, ".md")["docs/troubleshooting.md"]
	parts := strings.Split(page, "| message | what to do |\n| --- | --- |\n")
	if len(parts) != 4 {
		t.Fatal("the page lacks a table")
	}
	var rows []string
	for _, part := range parts[1:] {
		table, _, _ := strings.Cut(part, "\n\n")
		rows = append(rows, strings.Split(table, "\n")...)
	}
	for _, row := range rows {
		message := strings.TrimSpace(strings.Split(row, "|")[1])
		if !strings.Contains(code.String(), message) {
			t.Errorf("no code says %q", message)
		}
	}
}
