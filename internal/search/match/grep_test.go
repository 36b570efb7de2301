package match

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestLikeGrep compares the matching lines and the spans with the output of grep and grep -o.
func TestLikeGrep(t *testing.T) {
	fixture.Require(t, "grep")
	text := append(orders(1<<18), "\nERROR: disk full\nan error (a.b)\nerrors\ncolor colored\nÉTÉ\n"...)
	for _, tt := range []struct {
		opts        Options
		expressions []string
	}{
		{Options{}, list(`c042`)},
		{Options{}, list(`"customer":"c04[0-9]+"`)},
		{Options{}, list(`c042|SKU-004|nothing`)},
		{Options{}, list(`"price":49[0-9]\.9`)},
		{Options{}, list(`c04[0-9].*"qty":8`)},
		{Options{}, list(`"order_id":1200567,`, `^ERROR`, `00}$`)},
		{Options{}, list(`(12){2,}|9{4}`)},
		{Options{}, list(`col|color(ed)?`)},
		{Options{}, list(`[[:upper:]]{5}:`)},
		{Options{}, list(`^[^{]*$`)},
		{Options{}, list(`^$`)},
		{Options{}, list(``)},
		{ignoreCase, list(`sku-00`)},
		{ignoreCase, list(`\berror\b`, `été`)},
		{fixed, list(`(a.b)`, `9.99`)},
		{fixed, customers(200)},
		{both, list(`Error`, `"QTY":1,"price":1.`)},
	} {
		p := mustCompile(t, tt.opts, tt.expressions...)
		var lines, spans []byte
		for line := range bytes.Lines(text) {
			if p.Match(line[:len(line)-1]) {
				lines = append(lines, line...)
			}
			for _, span := range p.Spans(line[:len(line)-1]) {
				spans = append(append(spans, line[span[0]:span[1]]...), '\n')
			}
		}
		if want := grep(t, text, tt.opts, tt.expressions); !bytes.Equal(lines, want) {
			t.Errorf("%q: got lines\n%.500s\nwant\n%.500s", tt.expressions, lines, want)
		}
		if want := grep(t, text, tt.opts, tt.expressions, "-o"); !bytes.Equal(spans, want) {
			t.Errorf("%q: got spans\n%.500s\nwant\n%.500s", tt.expressions, spans, want)
		}
	}
}

// grep fails the test if no line matches.
func grep(t *testing.T, text []byte, opts Options, expressions []string, args ...string) []byte {
	t.Helper()
	if opts.Fixed {
		args = append(args, "-F")
	} else {
		args = append(args, "-E")
	}
	if opts.IgnoreCase {
		args = append(args, "-i")
	}
	for _, expression := range expressions {
		args = append(args, "-e", expression)
	}
	cmd := exec.CommandContext(t.Context(), "grep", args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
	cmd.Stdin = bytes.NewReader(text)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("grep %q: %v", args, err)
	}
	return out
}
