package docs

import (
	"regexp"
	"strings"
	"testing"
)

var messageGap = regexp.MustCompile("… is|[`…:(]|, and |the proxy")

// TestMessagesExist checks that the code has each error of logins, mirror, restore and buckets that the troubleshooting page quotes.
func TestMessagesExist(t *testing.T) {
	var code strings.Builder
	for name, content := range readFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			code.WriteString(content)
		}
	}
	page := readFiles(t, ".md")["docs/troubleshooting.md"]
	parts := strings.Split(page, "| klogfs says | cause, and what to do |\n| --- | --- |\n")
	if len(parts) != 4 {
		t.Fatal("the page lacks a table")
	}
	var rows []string
	for _, part := range parts[1:] {
		table, _, _ := strings.Cut(part, "\n\n")
		rows = append(rows, strings.Split(table, "\n")...)
	}
	for _, row := range rows {
		// The code puts a message together from the parts between its values and colons.
		for _, part := range messageGap.Split(strings.Split(row, "|")[1], -1) {
			if part = strings.Trim(part, " ,()"); !strings.Contains(code.String(), part) {
				t.Errorf("no code says %q", part)
			}
		}
	}
}
