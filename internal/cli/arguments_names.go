package cli

import (
	"slices"
	"strings"

	"klogfs/internal/source/open"
)

// topic and groups take as arguments what Kafka's scripts take as flags. Their actions see only the flags.

// withVerbAsFlag reads "groups list" as "groups --list". If a flag chooses the action, list is the name of a directory.
func (l commandLine) withVerbAsFlag() commandLine {
	hasAction := slices.ContainsFunc(groupActions, func(a groupAction) bool { return l.find(a.flag) != nil })
	if l.command.Name != "groups" || hasAction {
		return l
	}
	verb, others := cutNames(l.arguments, 1)
	if slices.ContainsFunc(groupActions, func(a groupAction) bool { return slices.Contains(verb, a.flag) }) {
		l.flags = slices.Insert(l.flags, 0, parseFlag(l.command.Flags, dashed(verb[0])))
		l.arguments = others
	}
	return l
}

// withNamesAsFlags reads "topic create SOURCE orders" as "topic create SOURCE --topic orders", and likewise for groups. It
// leaves the arguments that may mean something else, so the command refuses them.
func (l commandLine) withNamesAsFlags() commandLine {
	flag, takesSeveral := l.flagForNames()
	first := 1
	if len(flaggedSources(l.givenValue)) > 0 {
		first = 0
	}
	if flag == "" || len(l.arguments) <= first || l.find(flag) != nil || l.find("all-groups") != nil {
		return l
	}
	names := l.arguments[first:]
	if !takesSeveral {
		names = names[:1]
	}
	if slices.ContainsFunc(names, isAddress) || flag == "group" && l.mayContinueValue(names[0]) {
		return l
	}
	var flags []givenFlag
	for _, name := range names {
		flags = append(flags, parseFlag(l.command.Flags, dashed(flag)+"="+name))
	}
	l.flags = append(flags, l.flags...)
	l.arguments = slices.Concat(l.arguments[:first], l.arguments[first+len(names):])
	return l
}

// mayContinueValue reports whether a word may belong to the flag before it, as in --since yesterday 23:00, or --topic a b.
func (l commandLine) mayContinueValue(word string) bool {
	return slices.ContainsFunc(l.flags, func(given givenFlag) bool {
		return given.afterValue == word && !slices.Contains([]string{"bootstrap-server", "mount", "log-dirs"}, given.name)
	})
}

// flagForNames returns the flag for which the arguments after SOURCE stand, or "". A command that changes something takes only
// one name, because a second word may be a topic after its group, or the rest of a flag's value.
func (l commandLine) flagForNames() (flag string, takesSeveral bool) {
	switch {
	case len(l.path) == 2 && l.path[0] == "topic":
		return "topic", l.command.Name == "list" || l.command.Name == "describe"
	case l.command.Name == "groups" && l.find("list") == nil:
		describe := l.find("describe")
		return "group", describe != nil && !describe.hasValue
	}
	return "", false
}

// givenValue returns the first value of a flag, or "".
func (l commandLine) givenValue(name string) string {
	if given := l.find(name); given != nil {
		return given.value
	}
	return ""
}

func isAddress(word string) bool { return open.IsCluster(word) || strings.Contains(word, "://") }
