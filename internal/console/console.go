// Package console reads shell commands with their expected output, so that tests can run the examples
// in the documentation.
package console

import (
	"fmt"
	"regexp"
	"strings"
)

// Example is a shell command and its output.
type Example struct {
	Command string
	// Want is the expected output. In it, "…" stands for any text within a line.
	Want string
}

// Examples returns the commands in the console blocks of a Markdown document. Each command is one
// line that starts with a dollar sign.
func Examples(doc string) []Example {
	var examples []Example
	for _, block := range strings.Split(doc, "\n```console\n")[1:] {
		block, _, _ = strings.Cut(block, "```\n")
		for _, text := range strings.Split("\n"+block, "\n$ ")[1:] {
			command, want, _ := strings.Cut(strings.TrimSuffix(text, "\n")+"\n", "\n")
			examples = append(examples, Example{command, want})
		}
	}
	return examples
}

// Check returns an error if the command's output is not the expected one. If the command has printed
// nothing to standard output although output is expected, its standard error is compared instead.
func (e Example) Check(stdout, stderr string) error {
	got := stdout
	if got == "" && e.Want != "" {
		got = stderr
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(e.Want), "…", "[^\n]*") + "$"
	if !regexp.MustCompile(pattern).MatchString(got) {
		return fmt.Errorf("%s\nprints\n%.4000swant\n%s", e.Command, got, e.Want)
	}
	return nil
}
