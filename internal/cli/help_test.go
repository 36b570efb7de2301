package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
)

// TestHelp checks that "help COMMAND" prints the same as "COMMAND --help", also for subcommands.
func TestHelp(t *testing.T) {
	run := func(args string) (string, int) {
		var out, errs bytes.Buffer
		code := Run(strings.Fields("klogfs "+args), &out, &errs)
		return out.String() + errs.String(), code
	}
	for command, want := range map[string]string{
		"": "dump-log", "topic": "describe  ", "topic create": "--partitions", "mount": "--adopt", "groups": "--reset-offsets",
	} {
		help, code := run("help " + command)
		if same, _ := run(command + " --help"); code != 0 || help != same || !strings.Contains(help, want) {
			t.Errorf("help %s: exit code %d, want %q and the same as --help:\n%s\n%s", command, code, want, help, same)
		}
	}
	if text, code := run("help frob"); code != exitUsage || !strings.Contains(text, "frob") {
		t.Errorf("help frob: exit code %d: %s", code, text)
	}
}

// TestHelpIsShort: a help text has at most two screens and three examples. In a pipe it has 100 columns, and one line for each flag.
func TestHelpIsShort(t *testing.T) {
	const mostLines = 82
	const mostColumns = 100
	const mostWords = 60
	needsNoThree := []string{"man", "version", "help", "completion"}
	check := func(path []string, command *cli.Command) {
		text, _ := runWords(append(slices.Clone(path), "--help")...)
		if n := strings.Count(text, "\n"); n > mostLines {
			t.Errorf("%s: the help has %d lines", path, n)
		}
		for _, row := range flagRows(command) {
			if !strings.Contains(text, row.Text) {
				t.Errorf("%s: the text of %s needs a second line", path, row.Term)
			}
		}
		for line := range strings.Lines(text) {
			if utf8.RuneCountInString(line)-1 > mostColumns {
				t.Errorf("%s: this line is too long: %s", path, line)
			}
		}
		examples, about := splitDescription(command.Description)
		if n := len(slices.Collect(strings.Lines(examples))); n != 3 && !slices.Contains(needsNoThree, command.Name) {
			t.Errorf("%s: the help has %d examples", path, n)
		}
		if n := len(strings.Fields(about)); n > mostWords || strings.Contains(about, "\n\n") {
			t.Errorf("%s: the description has %d words, and must be one short paragraph: move details to the manual", path, n)
		}
	}
	eachCommand(check)
	root := &cli.Command{Description: App().Description}
	check(nil, root)
	for _, command := range App().Commands {
		if len(command.Subcommands) > 0 {
			check([]string{command.Name}, command)
		}
	}
}
