package console

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"klogfs/internal/test/fixture"
)

// fenced returns a console block.
func fenced(text string) string { return "```console\n" + text + "\n```\n" }

func TestSelect(t *testing.T) {
	doc := "# Title\n" + fenced("$ a \\\n  b\n# no heading\n$ cat <<END\n$ x\nEND\n$ c <<< WORD") +
		"## `Other`\n```text\n$ no\n```\n- item\n\n  ```console\n  $ d\n  out\n  ^C\n  ```\n## Empty\n"
	all := []Example{
		{Command: "a \\\n  b", Want: "# no heading\n", Heading: "Title"},
		{Command: "cat <<END\n$ x\nEND", Heading: "Title"},
		{Command: "c <<< WORD", Heading: "Title"},
		{Command: "d", Want: "out\n", Interrupt: true, Heading: "`Other`"},
	}
	for headings, want := range map[string][]Example{"": all, "Title": all[:3], "`Other`": all[3:], "`Other` Title": all, "Title Empty": nil} {
		got, err := Select(doc, strings.Fields(headings)...)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Example{})); diff != "" || (err != nil) != (want == nil) {
			t.Errorf("headings %q: %v\n%s", headings, err, diff)
		}
	}
}

func TestShell(t *testing.T) {
	fixture.Require(t, "bash")
	for _, tt := range []struct{ name, session, wantErr string }{
		{"state", "$ mkdir d; cd d; x=1\n$ echo $x ${PWD##*/}\n1 d", ""},
		{"replace", "$ echo OLD | tr a-z A-Z; echo new\nNEW\nOLD", ""},
		{"any text", "$ seq 5\n1\n…\n5\n…\n$ echo abc\na…", ""},
		{"standard error", "$ echo a >&2\na", ""},
		{"no input", "$ cat\n$ echo a\na", ""},
		{"background", "$ mkfifo p; (echo up; cat p > got) &  # a job\nup\n$ echo a > p; wait $!; cat got\na", ""},
		{"Ctrl-C", "$ sleep 1000 &\n$ echo a > f\n$ tail -f f | cat\na\n^C\n$ kill $!", ""},
		{"other output", "$ echo a\nb", "prints"},
		{"more lines", "$ seq 2\n1…", "prints"},
		{"unexpected output", "$ echo a", "prints"},
		{"failure", "$ false; true", "has failed"},
		{"failure in a list", "$ false && true", "has failed"},
		{"failure beside a job", "$ (sleep 1000; true) &\n$ false", "has failed"},
		{"job ends", "$ echo a &\nb", "prints"},
		{"nothing before Ctrl-C", "$ sleep 1000\n…\n^C", "some output"},
		// A subshell of bash with this trap can hang if the signal comes just as a command begins or ends.
		{"failure after Ctrl-C", "$ exec sh -c \"trap 'exit 3' INT; echo a; while :; do sleep 0.01; done\"\na\n^C", "has failed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			shell := NewShell(t, t.TempDir(), os.Environ(), "OLD", "new")
			var err error
			for _, e := range Examples(fenced(tt.session)) {
				if err = shell.Run(e); err != nil {
					break
				}
			}
			if (err != nil) != (tt.wantErr != "") || !strings.Contains(fmt.Sprint(err), tt.wantErr) {
				t.Errorf("got the error %v, want %q", err, tt.wantErr)
			}
		})
	}
}

// errorCounter is a test that counts its errors instead of failing.
type errorCounter struct {
	testing.TB
	errors int
}

func (c *errorCounter) Errorf(string, ...any) { c.errors++ }

func TestLoadNoticesSkippedCommands(t *testing.T) {
	var counter errorCounter
	t.Run("skips one", func(t *testing.T) {
		counter.TB = t
		for _, e := range Load(&counter, "docs/cookbook.md")[1:] {
			if err := e.Check(e.Want, ""); err != nil {
				t.Error(err)
			}
		}
	})
	if counter.errors != 1 {
		t.Errorf("got %d errors, want 1", counter.errors)
	}
}
