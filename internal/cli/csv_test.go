package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// FuzzCSV checks that each text comes back byte for byte, at the start of a line and at its end.
func FuzzCSV(f *testing.F) {
	for _, text := range []string{"", "a", "a ", " a", "a,b", `"`, `a""b`, "a\r\nb", "\r\r\n\"\r\n", "a\n\nb", "\r", "\n\ufeff", "\ufeffa", "\xff\x00"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		line := quoteCSV(text) + ",1," + quoteCSV(text)
		rows, err := parseCSV("\ufeff" + line + "\r\n" + line + "\r" + line + "\n" + line)
		if err != nil || len(rows) != 4 {
			t.Fatalf("got %v, %v", rows, err)
		}
		for i, row := range rows {
			wantLine := 1 + i*(1+2*strings.Count(text, "\n"))
			if !slices.Equal(row.fields, []string{text, "1", text}) || row.line != wantLine {
				t.Errorf("row %d is %#v", i, row)
			}
		}
	})
}

// TestCSVLines checks that empty lines and the byte order marks of joined files are skipped, and that rows keep their line numbers.
func TestCSVLines(t *testing.T) {
	rows, err := parseCSV("\r\n\"a b\",t,0,1\n\n\r\ufeff\"c\",2\r\n\ufeffd\n\n")
	const want = "[{2 [a b t 0 1]} {5 [c 2]} {6 [d]}]"
	if got := fmt.Sprint(rows); got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

// TestCSVStrayQuotes checks that a quote in the wrong place is an error that names its line.
func TestCSVStrayQuotes(t *testing.T) {
	for _, text := range []string{`a"b`, `"a"b`, `"a`, `a, "b"`} {
		_, err := parseCSV("x\n" + text)
		if err == nil || !strings.HasPrefix(err.Error(), "line 2 ") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
