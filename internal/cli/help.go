package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"klogfs/internal/cli/helptext"
)

// A help text is one screen or two. A command's Description has three examples, a blank line, and a short paragraph. Each flag has
// one phrase. Rules and details belong in the manual.

// manualPages has the page of the manual with the details of each command. Other commands are in commands.md.
var manualPages = map[string]string{
	"":           "README.md",
	"mount":      "docs/sources.md",
	"umount":     "docs/service.md",
	"cat":        "docs/search.md",
	"consume":    "docs/search.md",
	"top":        "docs/monitoring.md",
	"serve":      "docs/applications.md",
	"health":     "docs/container.md",
	"mirror":     "docs/mirror.md",
	"history":    "docs/bucket.md",
	"restore":    "docs/restore.md",
	"completion": "docs/install.md",
	"man":        "docs/install.md",
	"version":    "docs/install.md",
}

func manualPage(command string) string { return cmp.Or(manualPages[command], "docs/commands.md") }

// manualDir is where the packages install the manual, relative to the parent of the program's directory.
const manualDir = "share/doc/klogfs"

// findManual returns the path of an installed page of the manual, or else its name in the source.
func findManual(page string) string {
	program, err := os.Executable()
	if err != nil {
		return page
	}
	installed := filepath.Join(filepath.Dir(program), "..", manualDir, page)
	if _, err := os.Stat(installed); err != nil {
		return page
	}
	return installed
}

// group gives flags a heading in the help.
func group(title string, flags ...cli.Flag) []cli.Flag {
	for _, flag := range flags {
		reflect.ValueOf(flag).Elem().FieldByName("Category").SetString(title) // each type of flag has this field, but no setter
	}
	return flags
}

// commandGroup gives commands a heading in the help.
func commandGroup(title string, commands ...*cli.Command) []*cli.Command {
	for _, command := range commands {
		command.Category = title
	}
	return commands
}

// helpCommand prints the same as klogfs COMMAND --help.
func helpCommand() *cli.Command {
	return &cli.Command{
		Name:         "help",
		Aliases:      []string{"h"},
		ArgsUsage:    "[COMMAND]...",
		Usage:        "list the commands, or print the help of one",
		OnUsageError: usageError,
		Action: func(c *cli.Context) error {
			words := slices.Concat([]string{c.App.Name}, c.Args().Slice(), []string{"--help"})
			if code := Run(words, c.App.Writer, c.App.ErrWriter); code != 0 {
				return &reportedError{code}
			}
			return nil
		},
	}
}

// writeHelp prints the help of the command with a path such as "topic create", or of klogfs if the path is empty.
func writeHelp(app *cli.App, path []string) error {
	command := &cli.Command{Usage: app.Usage, Description: app.Description, Subcommands: app.Commands, Flags: []cli.Flag{cli.VersionFlag}}
	name := app.Name
	top := ""
	for _, word := range path {
		command = command.Command(word)
		name += " " + command.Name
		top = cmp.Or(top, command.Name)
	}
	examples, about := splitDescription(command.Description)

	page := helptext.New(helpWidth(app.Writer))
	page.Section("NAME")
	page.Text(name + " - " + command.Usage)
	page.Section("USAGE")
	page.Text(synopsis(name, command))
	if about != "" {
		page.Section("DESCRIPTION")
		page.Text(about)
	}
	if examples != "" {
		page.Section("EXAMPLES")
		page.Commands(examples)
	}
	page.Table("COMMANDS", commandRows(command))
	page.Table("OPTIONS", flagRows(command))
	page.Section("")
	page.Text(exitSummary(top))
	page.Text("Manual: " + findManual(manualPage(top)))
	_, err := io.WriteString(app.Writer, page.String())
	return err
}

// helpWidth returns the width of the terminal, but no more than is easy to read.
func helpWidth(w io.Writer) int {
	const widest = 100
	out, ok := rawOutput(w).(descriptor)
	if !ok {
		return widest
	}
	width, _, err := term.GetSize(int(out.Fd()))
	if err != nil || width <= 0 {
		return widest
	}
	return min(width, widest)
}

// splitDescription separates the examples at the beginning from the paragraph.
func splitDescription(description string) (examples, about string) {
	if !strings.HasPrefix(description, "  ") {
		return "", description
	}
	examples, about, _ = strings.Cut(description, "\n\n")
	return examples, about
}

func synopsis(name string, command *cli.Command) string {
	switch {
	case len(command.Subcommands) > 0:
		return name + " COMMAND [OPTIONS] " + cmp.Or(command.ArgsUsage, "[ARGUMENTS]")
	case len(command.Flags) > 0:
		return name + " [OPTIONS] " + command.ArgsUsage
	}
	return name + " " + command.ArgsUsage
}

func commandRows(command *cli.Command) (rows []helptext.Row) {
	for _, sub := range command.VisibleCommands() {
		rows = append(rows, helptext.Row{Group: sub.Category, Term: strings.Join(sub.Names(), ", "), Text: sub.Usage})
	}
	return rows
}

func flagRows(command *cli.Command) (rows []helptext.Row) {
	for _, flag := range command.VisibleFlags() {
		text := flagUsage(flag)
		if takesValue(flag) && defaultText(flag) != "" {
			text += " (default: " + flag.(cli.DocGenerationFlag).GetDefaultText() + ")"
		}
		rows = append(rows, helptext.Row{Group: flag.(cli.CategorizableFlag).GetCategory(), Term: flagTerm(flag), Text: text})
	}
	return rows
}

// flagTerm returns the names of a flag with the placeholder of its value, as in "--grep REGEXP, -e REGEXP".
func flagTerm(flag cli.Flag) string {
	var names []string
	for _, name := range namesOf(flag) {
		names = append(names, dashed(name))
	}
	if !takesValue(flag) {
		return strings.Join(names, ", ")
	}
	value := " " + cmp.Or(placeholder(flag), "VALUE")
	return strings.Join(names, value+", ") + value
}

// exitSummary returns a sentence with the exit codes of a command, or "" if they are the usual ones.
func exitSummary(command string) string {
	var codes []string
	for code, meaning := range exitStatuses[command] {
		if meaning != "" {
			codes = append(codes, strconv.Itoa(code)+helptext.Joiner+meaning)
		}
	}
	if len(codes) == 0 {
		return ""
	}
	return fmt.Sprintf("Exit codes: %s.", strings.Join(codes, "; "))
}
