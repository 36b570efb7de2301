package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
)

// flagsFirst moves a command's flags in front of its arguments, because the cli
// library accepts flags only there. Words after -- are never flags.
//
// It returns an error if a flag for one value is repeated. The library would ignore all values but the last.
func flagsFirst(commands []*cli.Command, args []string) ([]string, error) {
	command, n := findCommand(commands, args)
	if command == nil || len(command.Subcommands) > 0 {
		return args, nil
	}
	words := args[n:]
	flags, arguments := args[:n:n], []string{"--"}
	given := map[cli.Flag]bool{}
	for i := 0; i < len(words); i++ {
		word := words[i]
		name, value, hasValue := strings.Cut(word, "=")
		flag := valueFlag(command, name)
		if _, repeatable := flag.(*cli.StringSliceFlag); flag != nil && !repeatable && given[flag] {
			return nil, usage("%s is given more than once, but takes only one value", name)
		}
		given[flag] = true
		switch {
		case word == "--":
			return slices.Concat(flags, arguments, words[i+1:]), nil
		case !strings.HasPrefix(word, "-") || word == "-":
			arguments = append(arguments, word)
		case flag == nil:
			flags = append(flags, word)
		case hasValue:
			flags = append(flags, name+"="+decimal(flag, value))
		case i+1 == len(words):
			return append(args[:n:n], word), nil // the library reports the missing value
		default:
			i++
			flags = append(flags, word, decimal(flag, words[i]))
		}
	}
	return slices.Concat(flags, arguments), nil
}

// decimal removes leading zeros from the value of a flag for a number. The library would read it as an octal
// number, but offsets have such zeros in the names of segments.
func decimal(flag cli.Flag, value string) string {
	switch flag.(type) {
	case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag:
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			return strconv.FormatInt(n, 10)
		}
	}
	return value
}

// findCommand returns the command that args name, nil if there is none, and how many
// words of args name the program and the command.
func findCommand(commands []*cli.Command, args []string) (command *cli.Command, words int) {
	for words = min(len(args), 1); words < len(args); words++ {
		i := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.HasName(args[words]) })
		if i < 0 {
			break
		}
		command, commands = commands[i], commands[i].Subcommands
	}
	return command, words
}

// valueFlag returns the flag that a word names, if it takes a value. Otherwise it returns nil.
func valueFlag(command *cli.Command, word string) cli.Flag {
	name, isFlag := strings.CutPrefix(word, "-")
	for _, f := range command.Flags {
		documented, ok := f.(cli.DocGenerationFlag)
		if isFlag && ok && documented.TakesValue() && slices.Contains(f.Names(), strings.TrimPrefix(name, "-")) {
			return f
		}
	}
	return nil
}
