package cli

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/source/open"
)

// commandLine is the words after the program's name, sorted into the command, its flags and its
// arguments. They may come in any order. Words after -- are never flags.
type commandLine struct {
	// command has subcommands if the line doesn't name one of them. If the line names no command at
	// all, command stands for klogfs itself, and path is empty.
	command *cli.Command
	path    []string
	flags   []givenFlag
	// arguments has the other words.
	arguments []string
	// flagsEnded is set if the line has the word --.
	flagsEnded bool
	// afterFlags is the number of words after it.
	afterFlags int
}

// givenFlag is a flag on a command line.
type givenFlag struct {
	// flag is nil if the command has no flag with this name.
	flag        cli.Flag
	name, value string
	hasValue    bool
	// next is the word after a flag without a value, if that word is an argument.
	next string
	// afterValue is the word after a flag's value.
	afterValue string
}

// parseLine finds the command that words name, and sorts them.
//
// Only a command knows which of its flags take a value, and flags may come before its name. So parseLine
// reads the words as each command would, and takes the reading that fits best.
func parseLine(commands []*cli.Command, words []string) commandLine {
	root := &cli.Command{Subcommands: commands, Flags: []cli.Flag{cli.VersionFlag}}
	return slices.MinFunc(readings([]*cli.Command{root}, words), func(a, b commandLine) int {
		return cmp.Or(cmp.Compare(len(a.command.Subcommands), len(b.command.Subcommands)), cmp.Compare(a.unknownFlags(), b.unknownFlags()))
	}).withVerbAsFlag()
}

// readings returns a line for each command at or below the end of path whose name is in words.
func readings(path []*cli.Command, words []string) (lines []commandLine) {
	command := path[len(path)-1]
	line := sortWords(path[0], command, words)
	line.path, line.arguments = cutNames(line.arguments, len(path)-1)
	if slices.EqualFunc(path[1:], line.path, (*cli.Command).HasName) {
		lines = append(lines, line)
	}
	for _, sub := range command.Subcommands {
		if slices.ContainsFunc(words, sub.HasName) {
			lines = append(lines, readings(append(slices.Clip(path), sub), words)...)
		}
	}
	return lines
}

// cutNames separates the first n words that could name a command from the others. Like --bootstrap-server,
// the address of a cluster may come before them.
func cutNames(words []string, n int) (names, others []string) {
	for _, word := range words {
		if len(names) < n && !open.IsCluster(word) {
			names = append(names, word)
		} else {
			others = append(others, word)
		}
	}
	return slices.Clip(names), others
}

// sortWords separates the flags of a command from the other words. A flag of another command below root
// is unknown, but keeps its value, so that the value is not taken for the name of a command.
func sortWords(root, command *cli.Command, words []string) commandLine {
	line := commandLine{command: command}
	known := appendFlags([]cli.Flag{cli.HelpFlag}, command)
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case line.flagsEnded || !isFlag(word):
			line.arguments = append(line.arguments, word)
		case word == "--":
			line.flagsEnded = true
			line.afterFlags = len(words) - i - 1
		default:
			for ; isJoined(known, word); word = "-" + word[2:] {
				line.flags = append(line.flags, parseFlag(known, word[:2]))
			}
			given := parseFlag(known, word)
			if given.omitsValue(words[i+1:]) {
				given.hasValue = true
			}
			lacksValue := given.lacksValue() || given.flag == nil && takesNextWord(root, word, words[i+1:])
			if lacksValue && i+1 < len(words) {
				i++
				given.value, given.hasValue = words[i], true
			}
			if !given.hasValue && i+1 < len(words) && !isFlag(words[i+1]) {
				given.next = words[i+1]
			}
			if given.hasValue && i+1 < len(words) {
				given.afterValue = words[i+1]
			}
			line.flags = append(line.flags, given)
		}
	}
	return line
}

// takesNextWord reports whether an unknown flag has a value, as it would with another command. Commands may differ in that,
// as with -c, so the name of a command is never taken for the value then.
func takesNextWord(root *cli.Command, flag string, rest []string) bool {
	all := appendFlags(nil, root)
	withValue := slices.DeleteFunc(slices.Clone(all), func(f cli.Flag) bool { return !takesValue(f) })
	if !parseFlag(withValue, flag).lacksValue() {
		return false
	}
	switches := slices.DeleteFunc(all, takesValue)
	return parseFlag(switches, flag).flag == nil || len(rest) == 0 || !namesCommand(root, rest[0])
}

// namesCommand reports whether a word is the name of a command below another.
func namesCommand(parent *cli.Command, word string) bool {
	return slices.ContainsFunc(parent.Subcommands, func(sub *cli.Command) bool { return sub.HasName(word) || namesCommand(sub, word) })
}

// isFlag reports whether a word has the form of a flag. A negative number doesn't.
func isFlag(word string) bool {
	return len(word) > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9')
}

// isJoined reports whether a word consists of several flags with one letter, as in -iv and -ie PATTERN.
func isJoined(known []cli.Flag, word string) bool {
	first := findFlag(known, word[1:2])
	if len(word) < 3 || first == nil || takesValue(first) || parseFlag(known, word).flag != nil {
		return false
	}
	rest := "-" + word[2:]
	if len(rest) == 2 && unicode.IsLetter(rune(rest[1])) { // an error should name the letter
		return true
	}
	return findFlag(known, rest[1:2]) != nil && (parseFlag(known, rest).flag != nil || isJoined(known, rest))
}

// parseFlag parses -name, --name, --name=value, and -ovalue for a flag with one letter.
func parseFlag(known []cli.Flag, word string) (given givenFlag) {
	given.name, given.value, given.hasValue = strings.Cut(strings.TrimPrefix(word[1:], "-"), "=")
	given.flag = findFlag(known, given.name)
	if short := findFlag(known, word[1:2]); given.flag == nil && takesValue(short) {
		return givenFlag{flag: short, name: word[1:2], value: word[2:], hasValue: true}
	}
	return given
}

func (g givenFlag) lacksValue() bool { return takesValue(g.flag) && !g.hasValue }

func (l commandLine) unknownFlags() (n int) {
	for _, given := range l.flags {
		if given.flag == nil {
			n++
		}
	}
	return n
}

// find returns where a flag is first given, or nil.
func (l commandLine) find(name string) *givenFlag {
	for i, given := range l.flags {
		if given.flag != nil && slices.Contains(namesOf(given.flag), name) {
			return &l.flags[i]
		}
	}
	return nil
}

// wordAfter returns the argument that follows a flag with exactly this name, or "".
func (l commandLine) wordAfter(name string) string {
	for _, given := range l.flags {
		if given.name == name {
			return given.next
		}
	}
	return ""
}

// lineKey is the key of the commandLine in an app's Metadata.
const lineKey = "line"

// lineOf returns the words of the running command, as they were given.
func lineOf(c *cli.Context) commandLine {
	line, _ := c.App.Metadata[lineKey].(commandLine)
	return line
}

// flagsFirst returns the words in the only order that the cli library accepts: command, flags, arguments.
// It returns an error for the mistakes that the library would miss or explain badly.
func (l commandLine) flagsFirst() ([]string, error) {
	switch hasSubcommands := len(l.command.Subcommands) > 0; {
	case hasSubcommands && len(l.arguments) > 0 && !open.IsCluster(l.arguments[0]):
		return nil, l.unknownCommand()
	case l.find("help") != nil:
		return append(l.path, "--help"), nil
	case len(l.path) == 0 && l.find("version") != nil:
		return []string{"--version"}, nil
	case hasSubcommands && len(l.path)+len(l.flags)+len(l.arguments) > 0:
		return nil, l.missingCommand()
	}
	words := l.path
	for i, given := range l.flags {
		if err := l.check(i); err != nil {
			return nil, err
		}
		given.name = l.find(given.name).name // the library refuses two names of one flag
		words = append(words, given.String())
	}
	arguments := l.arguments
	if l.command.Name == "consume" { // its command must not be taken for a source or for topics
		arguments = arguments[:len(arguments)-len(l.afterDashes())]
	}
	return slices.Concat(words, []string{"--"}, arguments), nil
}

// afterDashes returns the arguments after the word --.
func (l commandLine) afterDashes() []string {
	return l.arguments[max(0, len(l.arguments)-l.afterFlags):]
}

var wholeNumber = lazy.Regexp(`^[-+]?\d+$`)

// check returns an error if flag i of the line is wrong.
func (l commandLine) check(i int) error {
	given := l.flags[i]
	_, isDuration := given.flag.(*cli.DurationFlag)
	switch name := dashed(given.name); {
	case given.flag == nil:
		return l.unknownFlag(given.name)
	case given.lacksValue() && given.name == "e" && l.command.Name == "cat":
		return usage("-e needs a value: %s", exitAdvice)
	case given.lacksValue():
		return usage("%s needs a value", name)
	case takesValue(given.flag) && !isRepeatable(given.flag) && l.find(given.name) != &l.flags[i]:
		return usage("%s is given more than once, but takes only one value", name) // the library would use the last
	case isNumber(given.flag) && !wholeNumber().MatchString(given.value):
		return usage("%s %q is not a whole number", name, given.value)
	case isDuration:
		return checkDuration(name, given.value)
	}
	return nil
}

func checkDuration(flag, value string) error {
	if _, err := time.ParseDuration(value); err == nil {
		return nil
	}
	if _, err := time.ParseDuration(value + "s"); err == nil && !strings.ContainsAny(value, "hmun") {
		return usage("%s %s has no unit: write %[2]ss for seconds", flag, value)
	}
	return usage("%s %q is not a duration such as 500ms, 30s or 1h30m", flag, value)
}

// String returns the flag as one word.
func (g givenFlag) String() string {
	if !g.hasValue {
		return dashed(g.name)
	}
	return dashed(g.name) + "=" + decimal(g.flag, g.value)
}

// decimal removes leading zeros from the value of a flag for a number. The library would read it as an octal
// number, but offsets have such zeros in the names of segments.
func decimal(flag cli.Flag, value string) string {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && isNumber(flag) {
		return strconv.FormatInt(n, 10)
	}
	return value
}
