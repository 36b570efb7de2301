package cli

import (
	"bytes"
	"fmt"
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

// TestHelpIsShort: a help text has three examples, one paragraph, and the text of each flag. Its length is counted for the summary
// of make test. The counts have no limits, because writers would meet them by squeezing sentences.
func TestHelpIsShort(t *testing.T) {
	needsNoThree := []string{"man", "version", "help", "completion"}
	var lines, columns, words maximum
	wrappedFlags := 0
	check := func(path []string, command *cli.Command) {
		text, _ := runWords(append(slices.Clone(path), "--help")...)
		for _, row := range flagRows(command) {
			if !strings.Contains(oneLine(text), oneLine(row.Text)) {
				t.Errorf("%s: the help lacks the text of %s", path, row.Term)
			} else if !strings.Contains(text, row.Text) {
				wrappedFlags++
			}
		}
		examples, about := splitDescription(command.Description)
		if n := len(slices.Collect(strings.Lines(examples))); n != 3 && !slices.Contains(needsNoThree, command.Name) {
			t.Errorf("%s: the help has %d examples", path, n)
		}
		if strings.Contains(about, "\n\n") {
			t.Errorf("%s: the description must be one paragraph: move details to the manual", path)
		}
		lines.add(path, strings.Count(text, "\n"))
		words.add(path, len(strings.Fields(about)))
		for line := range strings.Lines(text) {
			columns.add(path, utf8.RuneCountInString(line)-1)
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
	t.Attr("help", fmt.Sprintf("up to %d lines (%s) and %d columns (%s)", lines.count, lines.command, columns.count, columns.command))
	t.Attr("help", fmt.Sprintf("up to %d words in a description (%s)", words.count, words.command))
	t.Attr("help", fmt.Sprintf("%d flags need a second line", wrappedFlags))
}

// maximum is the highest count so far, and the command that has it.
type maximum struct {
	count   int
	command string
}

func (m *maximum) add(path []string, count int) {
	if count > m.count {
		m.count = count
		m.command = strings.Join(append([]string{"klogfs"}, path...), " ")
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
