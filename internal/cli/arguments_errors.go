package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"github.com/xrash/smetrics"
)

// commandsByTask has the right command for the words that other tools use for a task.
var commandsByTask = map[string]string{
	"tail":   "cat --tail 10 --follow SOURCE TOPIC",
	"grep":   "cat --grep REGEXP SOURCE TOPIC",
	"ls":     "topic list SOURCE",
	"lag":    "groups describe SOURCE GROUP",
	"backup": "mirror kafka://HOST:PORT BACKUP",
}

// unknownCommand returns the error for a line whose first argument should be a command.
func (l commandLine) unknownCommand() error {
	name, names := l.arguments[0], commandNames(l.command)
	full := strings.Join(append(l.path, name), " ")
	if right := commandsByTask[full]; right != "" {
		return usage("unknown command %q: use klogfs %s", full, right)
	}
	if near := nearest(name, names); near != "" {
		return usage("unknown command %q: did you mean %s?", full, strings.Join(append(l.path, near), " "))
	}
	if len(l.path) == 0 {
		return usage("unknown command %q", full)
	}
	return usage("unknown command %q: use %s", full, oneOf(names))
}

// missingCommand returns the error for a line that needs a command and has only flags.
func (l commandLine) missingCommand() error {
	parent, names := strings.Join(append([]string{"klogfs"}, l.path...), " "), commandNames(l.command)
	for _, given := range l.flags {
		if slices.Contains(names, given.name) && given.flag == nil { // as in klogfs --cat
			return usage("%s is a command, not a flag: use %s %[1]s", given.name, parent)
		}
	}
	if len(l.path) > 0 {
		return usage("%s needs a command: %s", strings.Join(l.path, " "), oneOf(names))
	}
	if i := slices.IndexFunc(l.flags, func(g givenFlag) bool { return g.flag == nil }); i >= 0 {
		return l.unknownFlag(l.flags[i].name)
	}
	return usage("the command is missing")
}

func (l commandLine) unknownFlag(name string) error {
	command := strings.Join(l.path, " ")
	if advice := cmp.Or(missingFlags[command][name], kcatAdvice(command, name)); advice != "" {
		return usage("unknown flag %s: %s", dashed(name), advice)
	}
	if l.find("temporary") != nil && len(l.arguments) > 0 { // serve takes no argument then, so this is a flag of the user's program
		return usage("unknown flag %s: put -- before the command %q", dashed(name), l.arguments[0])
	}
	if near := nearestFlag(l.command, name); near != "" {
		return usage("unknown flag %s: did you mean %s?", dashed(name), dashed(near))
	}
	if command == "consume" && len(l.afterDashes()) == 0 {
		return usage("unknown flag %s: if it is for your command, put -- before that", dashed(name))
	}
	return usage("unknown flag %s", dashed(name))
}

// nearestFlag returns the flag of a command that a mistyped name most likely means, or "".
func nearestFlag(command *cli.Command, name string) string {
	var names []string
	for _, flag := range append(slices.Clip(command.Flags), cli.HelpFlag) {
		names = append(names, flag.Names()...)
	}
	return nearest(name, names)
}

// commandNames returns the names of the subcommands that the help lists.
func commandNames(command *cli.Command) (names []string) {
	for _, sub := range command.VisibleCommands() {
		names = append(names, sub.Name)
	}
	return names
}

// nearest returns the name that a mistyped word most likely means, or "" if no name is similar.
func nearest(word string, names []string) (best string) {
	highest := 0.85 // unrelated names stay below this similarity
	for _, name := range names {
		if similarity := smetrics.JaroWinkler(word, name, 0.7, 4); similarity > highest {
			best, highest = name, similarity
		}
	}
	return best
}

// oneOf returns "a, b or c".
func oneOf(names []string) string {
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
