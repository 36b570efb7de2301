package cli

import (
	"errors"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/search"
	"klogfs/internal/source/open"
)

// kcatAdvice returns what a command has in place of a flag of kcat that it doesn't know, or "".
func kcatAdvice(command, flag string) string {
	if command != "cat" && command != "produce" {
		return ""
	}
	flag = withoutValue(flag)
	form := "klogfs " + command + " kafka://HOST:PORT TOPIC"
	switch flag {
	case "b":
		return "the brokers are an argument, as in " + form
	case "t":
		return "use --topic, or an argument as in " + form
	case "C":
		return "to consume, write klogfs cat kafka://HOST:PORT TOPIC"
	case "J":
		return "for JSON, use --json"
	case "X":
		return "put the settings into a file, and use --command-config FILE"
	}
	if command == "cat" {
		return kcatAdviceForCat(flag)
	}
	switch flag {
	case "P": // for cat, it is more likely grep's
		return "write " + form
	case "l":
		return "each line is a record without a flag, as in " + form + " FILE"
	case "k":
		return "put the key into each line, and use -K"
	case "D":
		return "a record is a line; for values with newlines, use --format jsonl"
	}
	return ""
}

// withoutValue returns the letter of a flag to which kcat's value is attached, as in -bhost:9092, -K: or -Xacks. Other flags stay.
func withoutValue(flag string) string {
	if len(flag) < 2 {
		return flag
	}
	letter, value := flag[:1], flag[1:]
	if strings.Contains("KDX", letter) || letter == "b" && strings.ContainsAny(value, ":.") {
		return letter
	}
	return flag
}

const (
	printfAdvice = "-f is short for --follow; for kcat's -f FORMAT, use --printf FORMAT"
	exitAdvice   = "-e is short for --grep; unlike kcat, cat exits at the end of the topics without a flag"
)

func limitAdvice(number string) string {
	return "-c is short for --count; to limit the number of records, use -n " + number
}

func kcatAdviceForCat(flag string) string {
	switch {
	case flag == "K" || flag == "D":
		return `for keys and delimiters, use --printf, as in --printf '%k:%s\n'`
	case flag == "q" || flag == "u":
		return "cat needs no flag to be quiet or unbuffered"
	case flag == "s" || flag == "r":
		return "to decode, use --format decoded, with --schema-registry URL or --decode"
	case flag == "Z":
		return "--format jsonl shows null keys and values"
	case flag == "G":
		return "--group GROUP starts at a group's offsets, but joins no group and commits nothing"
	case strings.HasPrefix(flag, "f") && strings.Contains(flag, "%"):
		return printfAdvice
	case strings.HasPrefix(flag, "c") && wholeNumber().MatchString(flag[1:]):
		return limitAdvice(flag[1:])
	}
	return ""
}

// checkKcatValues returns an error if cat has an argument that can only be the value of kcat's -f or -c. Here, these flags take none.
func checkKcatValues(c *cli.Context) error {
	line := lineOf(c)
	format := line.wordAfter("f")
	isFormat := strings.Contains(format, "%") || strings.HasSuffix(format, `\n`)
	if isFormat && !isSource(format) {
		return usage("%s", printfAdvice)
	}
	number := strayLimit(c)
	if number != "" && number == c.Args().First() && len(flaggedSources(c.String)) == 0 && !isSource(number) {
		return usage("%s", limitAdvice(number))
	}
	return nil
}

// explainExitFlag replaces the error for an unknown topic, if -e has taken one of kcat's flags, and left its value.
func explainExitFlag(c *cli.Context, err error) error {
	flag := flagAsPattern(c)
	_, isUnknown := errors.AsType[*search.UnknownTopicError](err)
	if flag == "" || !isUnknown {
		return err
	}
	return usage("%s was taken for a pattern, because %s", flag, exitAdvice)
}

// kcatFlag matches the flags that users of kcat write after its -e.
var kcatFlag = lazy.Regexp(`^-([CDGJKXZcfopqstu]|[cop]-?\d+|o(beginning|end)|K\W)$`)

// flagAsPattern returns the flag of kcat that follows -e, or "".
func flagAsPattern(c *cli.Context) string {
	for _, given := range lineOf(c).flags {
		if given.name == "e" && kcatFlag().MatchString(given.value) {
			return given.value
		}
	}
	return ""
}

func isSource(word string) bool {
	first, _, _ := strings.Cut(word, ",")
	_, err := os.Stat(first)
	return err == nil || open.IsCluster(word)
}

// strayLimit returns the number after -c, if the command has a source and a topic without it, or else "".
func strayLimit(c *cli.Context) string {
	number := lineOf(c).wordAfter("c")
	others := c.NArg() - 1 + len(flaggedSources(c.String)) + len(c.StringSlice("topic"))
	if others < 2 || !wholeNumber().MatchString(number) {
		return ""
	}
	return number
}

// warnOfKcatValues warns after a search that has worked, but probably isn't what a user of kcat has meant.
func warnOfKcatValues(c *cli.Context) {
	number := strayLimit(c)
	if number != "" {
		warn(c, "%s was taken for a name, because %s", number, limitAdvice(number))
	}
	flag := flagAsPattern(c)
	if flag != "" {
		warn(c, "%s was taken for a pattern, because %s", flag, exitAdvice)
	}
}
