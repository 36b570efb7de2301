package search_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source/local"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
)

func parseTemplate(t *testing.T, text string) *search.Template {
	t.Helper()
	template, err := search.ParseTemplate(text)
	must(t, err)
	return template
}

// TestTemplate has what the comparison with kcat can't check: what kcat loses, and the output for people.
func TestTemplate(t *testing.T) {
	const timestamp = 1_800_000_000_123
	colors := strings.NewReplacer("«", "\x1b[01;31m", "»", "\x1b[m", "TIME", time.UnixMilli(timestamp).Format("2006-01-02T15:04:05.000"))
	l := newLog(3, testbatch.At(t, 7, batch.BuilderOptions{}, func(b *batch.Builder) {
		b.Append(timestamp, []byte("k\x1b"), []byte("a\nb"), []batch.RecordHeader{{Key: []byte("h"), Value: []byte("x\x00y")}})
	}))
	for _, c := range []struct {
		printer        search.Printer
		template, want string
	}{
		{template: `%h\0\x00\xff\x1fab`, want: "h=x\x00y\x00\x00\xff\x1fab"},
		{search.Printer{Escape: true}, `\x1b[1m%k %s %h %R\r`, "\x1b[1m" + `k\x1B a` + "\n" + `b h=x\x00y \x00\x00\x00\x03` + "\r"},
		{search.Printer{Prefix: true}, `%s;`, "TIME t-3 7 a\nTIME t-3 7 b;"},
		{search.Printer{Color: true, Key: compile(t, "k"), Value: compile(t, `a\nb`)}, `k %k %S %s`, "k «k»\x1b 3 «a»\n«b»"},
	} {
		opts := allValues()
		opts.Printer = &c.printer
		opts.Printer.Template = parseTemplate(t, c.template)
		if got := run(t, newFake(l), opts).text; got != colors.Replace(c.want) {
			t.Errorf("%s: %q, want %q", c.template, got, c.want)
		}
	}
}

// The escapes mean what they do in Go.
func TestTemplateEscapes(t *testing.T) {
	template := `\n\r\t\\\"`
	for c := range 256 {
		template += fmt.Sprintf(`\x%02x\x%02X`, c, c)
	}
	want, err := strconv.Unquote(`"` + template + `"`)
	must(t, err)
	l := newLog(0, testbatch.At(t, 0, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1, nil, nil, nil) }))
	opts := allValues()
	opts.Printer.Template = parseTemplate(t, template)
	if got := run(t, newFake(l), opts).text; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestBadTemplate(t *testing.T) {
	for text, want := range map[string]string{
		`%v`: `"%v" is not a placeholder`, `%-5o`: `"%-" is not`, `%é`: `"%é" is not`, `100%`: "write %%",
		`\e`: `\e is not an escape`, `\033`: `\0 is not an escape`, `\xg`: "needs two hexadecimal digits",
		`\x01a`: `write \x1a for one byte, as kcat reads it, or \x01\x61 for two`,
	} {
		if _, err := search.ParseTemplate(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// Texts without a newline, and empty ones, keep their order and their number, also in the temporary file.
func TestTemplateWithLittleMemory(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	logs, text := interleaved(t, 5, 2, 1000)
	for template, want := range map[string]string{"%s": strings.ReplaceAll(text, "\n", ""), "%k": "", "": ""} {
		opts := allValues()
		opts.Memory = 16 << 10
		opts.Printer.Template = parseTemplate(t, template)
		if r := run(t, newFake(logs...), opts); r.text != want || r.found != 10_000 || r.err != nil {
			t.Errorf("%q: %d bytes of %d records, want %d bytes: %v", template, len(r.text), r.found, len(want), r.err)
		}
	}
}

// The lengths are those of the decoded text, and what can't be decoded has the reason.
func TestTemplateDecodes(t *testing.T) {
	store, opts := schemaStore(t)
	registerColors(t, store)
	p := teststore.Partition(t, store, "t-0")
	for _, r := range [][2]string{{"a", red}, {blue, "text"}, {"c", unknownID}} {
		teststore.Put(t, p, r[0], r[1])
	}
	opts.Printer.Template = parseTemplate(t, `%K %k %s\n`)
	const want = "1 a RED\n4 BLUE text\n" + `1 c {"base64":"AAAAAAlSRUQ=","error":"schema 9`
	if got := run(t, local.New(store), opts).text; !strings.HasPrefix(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
