package cli

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"klogfs/internal/test/fixture"
)

// eachCommand calls f for each command that has an action, with the words that name it.
func eachCommand(f func(path []string, command *cli.Command)) {
	for _, command := range newApp(io.Discard, io.Discard).VisibleCommands() {
		if len(command.Subcommands) == 0 {
			f([]string{command.Name}, command)
		}
		for _, sub := range command.Subcommands {
			f([]string{command.Name, sub.Name}, sub)
		}
	}
}

func runWords(words ...string) (output string, code int) {
	var out strings.Builder
	code = Run(append([]string{"klogfs"}, words...), &out, &out)
	return out.String(), code
}

// TestFlagsFirst checks how a command line is split. Words after -- are never flags. Flags with one letter can be joined, and
// the last one can have a value: -iv, -ie PATTERN, -n5.
func TestFlagsFirst(t *testing.T) {
	for line, want := range map[string]string{
		"":                                  "--",
		"--version":                         "--version",
		"follow mnt/t-0 --from 0":           "follow --from=0 -- mnt/t-0",
		"follow --from -1h mnt/t-0":         "follow --from=-1h -- mnt/t-0",
		"mount a -o ro b --daemon":          "mount -o=ro --daemon -- a b",
		"mount -oro -ouid=5 -o=nodev uid b": "mount -o=ro -o=uid=5 -o=nodev -- uid b",
		"mount -read-only -config f":        "mount --read-only --config=f --",
		"mount --list-limit=-08 --umask 02": "mount --list-limit=-8 --umask=02 --",
		"unmount m --force":                 "unmount --force -- m",
		"check a --quiet b -- --json c":     "check --quiet -- a b --json c",
		"check - -1":                        "check -- - -1",
		"groups --shift-by -5 --group --":   "groups --shift-by=-5 --group=-- --",
		"topic --mount list list":           "topic list --mount=list --",
		"--topic check topic describe":      "topic describe --topic=check --",
		"cat a -iv -ie -x -n5 -cFe y t":     "cat -i -v -i -e=-x -n=5 -c -F -e=y -- a t",
		"-fin05 cat -iea=b -follow":         "cat -f -i -n=5 -i -e=a=b -f --",
		"cat -e a --grep b":                 "cat -e=a -e=b --",
		"topic kafka://b:1 list":            "topic list -- kafka://b:1",
		"--describe log-dirs":               "log-dirs --describe --",
		"topic create --topic t --help":     "topic create --help",
	} {
		got, err := parseLine(newApp(io.Discard, io.Discard).Commands, strings.Fields(line)).flagsFirst()
		if err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %s, %v, want %s", line, got, err, want)
		}
	}
}

// TestFlagsAnywhere puts each flag of each command at each position, and checks what the action gets. The
// arguments have the names of the library's own commands.
func TestFlagsAnywhere(t *testing.T) {
	arguments := []string{"help", "h"}
	eachCommand(func(path []string, command *cli.Command) {
		words := slices.Concat(path, arguments)
		for _, flag := range fixture.Sample(command.Flags, 12) {
			name, given, want := flag.Names()[0], []string{dashed(flag.Names()[0])}, "true"
			if _, isDuration := flag.(*cli.DurationFlag); isDuration {
				want = "-7s"
			} else if optionalListOf(flag) != nil {
				want = optionalListOf(flag).known[0]
			} else if takesValue(flag) {
				want = "7"
			}
			if takesValue(flag) {
				given = append(given, want)
			}
			for at := range len(words) + 1 {
				line := slices.Insert(slices.Clone(words), at, given...)
				var got []string
				var stderr strings.Builder
				app := newApp(io.Discard, &stderr)
				parseLine(app.Commands, path).command.Action = func(c *cli.Context) error {
					switch flag.(type) {
					case *cli.StringSliceFlag:
						got = c.StringSlice(name)
					case *cli.GenericFlag:
						if list, ok := c.Generic(name).(*optionalList); ok {
							got = list.given
						} else {
							got = verbatimValues(c, name)
						}
					default:
						got = []string{c.String(name)}
					}
					got = append(got, argumentsOf(c, name)...)
					return nil
				}
				if run(app, append([]string{"klogfs"}, line...)); !slices.Equal(got, append([]string{want}, arguments...)) {
					t.Errorf("%s: the action got %q\n%s", line, got, &stderr)
				}
			}
		}
	})
}

// argumentsOf returns the arguments in TestFlagsAnywhere, also those that topic and groups have turned into flags.
func argumentsOf(c *cli.Context, tested string) []string {
	flag, _ := lineOf(c).flagForNames()
	if flag == "" || flag == tested {
		return c.Args().Slice()
	}
	all := slices.Concat(c.Args().Slice(), givenNames(c, flag))
	slices.SortFunc(all, func(a, b string) int { return len(b) - len(a) })
	return all
}

// TestFlagOfAnotherCommand checks that the error names the flag, also if it comes before the command.
func TestFlagOfAnotherCommand(t *testing.T) {
	commands := newApp(io.Discard, io.Discard).Commands
	eachCommand(func(path []string, command *cli.Command) {
		for _, flag := range fixture.Sample(flagsOf(&cli.Command{Subcommands: commands}), 20) {
			name := flag.Names()[0]
			if findFlag(command.Flags, name) != nil {
				continue
			}
			given := []string{dashed(name)}
			if takesValue(flag) {
				given = append(given, "7")
			}
			for at := range len(path) + 1 {
				words := slices.Insert(slices.Clone(path), at, given...)
				if _, err := parseLine(commands, words).flagsFirst(); err == nil || !strings.Contains(err.Error(), "unknown flag "+given[0]) {
					t.Errorf("%s: got the error %v", words, err)
				}
			}
		}
	})
}

func TestHelpAnywhere(t *testing.T) {
	eachCommand(func(path []string, command *cli.Command) {
		if command.Name == "help" {
			return // its help is the list of commands
		}
		words := append(slices.Clone(path), "a", "--frob", "b")
		for at := range len(words) + 1 {
			line := slices.Insert(slices.Clone(words), at, "--help")
			if out, code := runWords(line...); code != 0 || !strings.Contains(out, "klogfs "+strings.Join(path, " ")+" - "+command.Usage) {
				t.Errorf("%s: exit code %d:\n%s", line, code, out)
			}
		}
	})
}

func TestWrongCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"frob -x":                          `unknown command "frob" (see klogfs --help)`,
		"moutn a b":                        `unknown command "moutn": did you mean mount? (see klogfs --help)`,
		"tail -f x":                        `unknown command "tail": use klogfs cat --tail 10 --follow SOURCE TOPIC (see klogfs --help)`,
		"grep":                             `unknown command "grep": use klogfs cat --grep REGEXP SOURCE TOPIC (see klogfs --help)`,
		"ls":                               `unknown command "ls": use klogfs topic list SOURCE (see klogfs --help)`,
		"lag":                              `unknown command "lag": use klogfs groups describe SOURCE GROUP (see klogfs --help)`,
		"help backup":                      `unknown command "backup": use klogfs mirror kafka://HOST:PORT BACKUP (see klogfs --help)`,
		"topics list":                      `unknown command "topics": did you mean topic? (see klogfs --help)`,
		"topic decsribe":                   `unknown command "topic decsribe": did you mean topic describe? (see klogfs topic --help)`,
		"topic frob":                       `unknown command "topic frob": use create, list, describe, alter or delete (see klogfs topic --help)`,
		"topic":                            "topic needs a command: create, list, describe, alter or delete (see klogfs topic --help)",
		"topic kafka://me:secret@b:1":      "topic needs a command: create, list, describe, alter or delete (see klogfs topic --help)",
		"topic --list --delete":            "unknown flag --delete (see klogfs topic list --help)",
		"topic --delete --topic":           "--topic needs a value (see klogfs topic delete --help)",
		"--versino":                        "unknown flag --versino: did you mean --version? (see klogfs --help)",
		"--mount m":                        "the command is missing (see klogfs --help)",
		"mount a b --readonly":             "unknown flag --readonly: did you mean --read-only? (see klogfs mount --help)",
		"check --frob=secret a":            "unknown flag --frob (see klogfs check --help)",
		"follow m/t-0 --from":              "--from needs a value (see klogfs follow --help)",
		"topic list --timeout 5":           "--timeout 5 has no unit: write 5s for seconds (see klogfs topic list --help)",
		"topic list --timeout 5m5":         `--timeout "5m5" is not a duration such as 500ms, 30s or 1h30m (see klogfs topic list --help)`,
		"topic create --partitions x":      `--partitions "x" is not a whole number (see klogfs topic create --help)`,
		"topic delete --topic a --topic b": "--topic is given more than once, but takes only one value (see klogfs topic delete --help)",
		"topic -topic=a delete --topic=b":  "--topic is given more than once, but takes only one value (see klogfs topic delete --help)",
		"cat -in":                          "-n needs a value (see klogfs cat --help)",
		"cat -in5 -n6":                     "-n is given more than once, but takes only one value (see klogfs cat --help)",
		"serve --temporary pytest -x":      `unknown flag -x: put -- before the command "pytest" (see klogfs serve --help)`,
		"cat -iP":                          "unknown flag -P (see klogfs cat --help)",
		"completion csh":                   "completion needs one of bash, zsh and fish (see klogfs completion --help)",
		"man":                              "man needs DIR; to read a page, use man klogfs (see klogfs man --help)",
	} {
		if out, code := runWords(strings.Fields(line)...); code != exitUsage || out != "klogfs: "+want+"\n" {
			t.Errorf("%s: exit code %d, %swant %s", line, code, out, want)
		}
	}
}
