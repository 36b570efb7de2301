// Package console runs the commands in the documentation, and compares their output with it.
//
// # Writing a page
//
// Commands are in fenced blocks with the language "console". A command follows "$ ", and the lines
// up to the next command are its output:
//
//	$ klogfs mount --daemon \
//	    data log    # a backslash or a here-document continues a command
//	klogfs: created a new store in …/data
//	…
//	$ tail -f log/orders-0/values
//	hello
//	^C
//	$ klogfs mirror kafka://broker:9092 /backup/kafka &
//	klogfs: caught up with …
//	$ kill $! && wait $!
//
// The rules are:
//
//   - A command must succeed, and its standard output must be what the page shows. If it prints nothing
//     there although the page shows output, its standard error is compared instead.
//   - "…" stands for any text within a line. Alone on a line, it stands for any number of lines.
//   - A command that ends with "&" stays in the background. The next one starts when the output has appeared.
//   - A command whose output ends with the line "^C" runs until the other lines have appeared. Then it gets
//     SIGINT, and must end.
//   - All commands run in one bash, with -e and -u. So cd, variables and $! work as in a terminal.
//
// # Running a page
//
// A script in internal/test/e2e/testdata/script runs a page that has at least COUNT commands with
//
//	examples $ROOT/PAGE COUNT [OLD=NEW]… [HEADING]…
//
// and a Go test with
//
//	shell := console.NewShell(t, dir, env, "broker:9092", addr, "/mnt/kafka", point)
//	shell.MustRun(t, console.Load(t, "docs/sources.md", "A cluster", "TLS and SASL")...)
//
// Both replace example addresses and paths in the commands and in their output. Without headings, they run
// the whole page. A heading selects the text up to the next heading of any level, so the title of a page
// selects its introduction. A test may also run what [Load] returns in its own way, and call [Example.Check].
//
// TestCommandsAreRun in internal/test/docs searches the tests for "examples" and for calls of Load with constant
// strings. It fails for each section with commands that none of them selects.
package console

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/daemon"
	"klogfs/internal/test/fixture"
)

// Example is a shell command and its output.
type Example struct {
	Command string
	// Want is the expected output, without the line "^C".
	Want string
	// Interrupt is true if the command runs until Ctrl-C.
	Interrupt bool
	// Heading is the last heading before the command.
	Heading string

	// checked is set by Check, if the example is from Load.
	checked *bool
}

// Examples returns the commands in the console blocks of a Markdown document.
func Examples(doc string) []Example {
	var examples []Example
	for _, block := range Blocks(doc) {
		if block.Language == "console" {
			examples = append(examples, block.examples()...)
		}
	}
	return examples
}

// Select returns the commands under some headings, in the order of the document. Without headings, it returns
// all commands.
func Select(doc string, headings ...string) ([]Example, error) {
	examples := Examples(doc)
	for _, heading := range headings {
		if !slices.ContainsFunc(examples, func(e Example) bool { return e.Heading == heading }) {
			return nil, fmt.Errorf("no commands under the heading %q", heading)
		}
	}
	if len(examples) == 0 {
		return nil, errors.New("no commands in a console block")
	}
	return slices.DeleteFunc(examples, func(e Example) bool {
		return len(headings) > 0 && !slices.Contains(headings, e.Heading)
	}), nil
}

// Load is like Select for a page, whose name is relative to the root of the project. The test fails at its end
// unless Check was called for each example.
func Load(tb testing.TB, page string, headings ...string) []Example {
	tb.Helper()
	doc, err := os.ReadFile(filepath.Join(fixture.Root(tb), page))
	if err != nil {
		tb.Fatal(err)
	}
	examples, err := Select(string(doc), headings...)
	if err != nil {
		tb.Fatalf("%s: %v", page, err)
	}
	for i, e := range examples {
		checked := new(bool)
		examples[i].checked = checked
		tb.Cleanup(func() {
			if !*checked && !tb.Failed() && !tb.Skipped() {
				tb.Errorf("%s: the test did not check this command: %s", page, e.Command)
			}
		})
	}
	return examples
}

// Delegate leaves the example to a subtest, which may be skipped.
func (e Example) Delegate() { *e.checked = true }

// Check returns an error if the command's output is not the expected one. If the command has printed
// nothing to standard output although output is expected, its standard error is compared instead.
func (e Example) Check(stdout, stderr string) error {
	if e.checked != nil {
		*e.checked = true
	}
	got := stdout
	if got == "" && e.Want != "" {
		got = stderr
	}
	if !e.matches(WithSyslog(got)) {
		return fmt.Errorf("%s\nprints\n%.4000swant\n%s", e.Command, got, e.Want)
	}
	return nil
}

// WithSyslog returns an output as it is on a machine with syslog, which the pages assume.
func WithSyslog(output string) string { return strings.ReplaceAll(output, daemon.NoSyslog+"\n", "") }

func (e Example) matches(output string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(e.Want) {
		if line == "…\n" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*"))
		}
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(output)
}
