package cli

import (
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/cli/complete"
	"klogfs/internal/source/open"
)

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print the script that completes klogfs commands in a shell",
		ArgsUsage: "bash|zsh|fish",
		Description: `  klogfs completion bash > klogfs.bash
  klogfs completion zsh > _klogfs
  klogfs completion fish > klogfs.fish

TAB then completes commands, flags, topics, partitions and groups. The packages install these scripts. Without a package, put
"source <(klogfs completion bash)" into ~/.bashrc, or the same for zsh into ~/.zshrc. For fish, put
"klogfs completion fish | source" into ~/.config/fish/config.fish.`,
		OnUsageError: usageError,
		Action: func(c *cli.Context) error {
			script, ok := complete.Script(c.Args().First())
			if !ok || c.NArg() > 1 {
				return usage("completion needs one of bash, zsh and fish")
			}
			_, err := io.WriteString(c.App.Writer, script)
			return err
		},
	}
}

// completionTime is how long a user waits for candidates at most.
const completionTime = 2 * time.Second

// completeCommand is the command that the scripts run.
func completeCommand() *cli.Command {
	return &cli.Command{
		Name: "__complete", Hidden: true, OnUsageError: usageError,
		Flags: []cli.Flag{boolFlag("no-time-limit", "find the candidates in this process")},
		Action: func(c *cli.Context) error {
			request, err := complete.Parse(c.Args().Slice())
			if err != nil {
				return usage("%v", err)
			}
			if !c.Bool("no-time-limit") {
				return completeInChild(c)
			}
			_, err = io.WriteString(c.App.Writer, request.Answer(candidates(c.Context, c.App.Commands, request)))
			return err
		},
	}
}

// completeInChild lets another process find the candidates, and abandons it after completionTime. A goroutine
// wouldn't do: a process can't exit while one of its threads waits for a file system that hangs.
func completeInChild(c *cli.Context) error {
	ctx, cancel := context.WithTimeout(c.Context, timelimit.Of(completionTime))
	defer cancel()
	self, err := system.Executable()
	if err != nil {
		return err
	}
	child := exec.Command(self)
	child.Args = slices.Concat([]string{os.Args[0], c.Command.Name, "--no-time-limit", "--"}, c.Args().Slice())
	var answer strings.Builder
	child.Stdout = &answer
	if err := child.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- child.Wait() }()
	select {
	case <-ctx.Done():
		return child.Process.Kill()
	case err := <-done:
		if err == nil {
			_, err = io.WriteString(c.App.Writer, answer.String())
		}
		return err
	}
}

// candidates returns the words that can stand at the cursor.
func candidates(ctx context.Context, commands []*cli.Command, r *complete.Request) []complete.Candidate {
	if r.Redirected {
		return complete.Files(r.Word)
	}
	// The words before the cursor decide what is completed. Those after it can name the command or the store.
	before := parseLine(commands, r.Before)
	if n := len(before.flags); n > 0 && before.flags[n-1].lacksValue() {
		l := completion{ctx, commands, parseLine(commands, slices.Concat(r.Before, []string{""}, r.After))}
		return l.flagValues(before.flags[n-1].name, r.Word)
	}
	l := completion{ctx, commands, parseLine(commands, slices.Concat(r.Before, r.After))}
	switch {
	case strings.HasPrefix(r.Word, "-") && !before.flagsEnded:
		return l.flagWord(r.Word)
	case len(before.command.Subcommands) > 0:
		return subcommands(before)
	case before.flagsEnded && before.command.Name == "consume":
		return complete.Files(r.Word)
	}
	l.arguments = before.arguments
	isSourceOptional := takesSource(l.command) && strings.HasPrefix(l.command.ArgsUsage, "[")
	if isSourceOptional && r.Word == "" && !before.flagsEnded { // flags are more useful than directories
		return l.flagNames()
	}
	values, _ := argumentCompleter(l.command, l.nextArgument()) // a test checks that all arguments are known
	if found := values(l, r.Word); len(found) > 0 || r.Word != "" || before.flagsEnded {
		return found
	}
	return l.flagNames()
}

// completion is a command line that is being completed, without the word at the cursor.
type completion struct {
	ctx      context.Context
	commands []*cli.Command
	commandLine
}

// takesSource reports whether the first argument of a command is a source, for which a flag can stand.
func takesSource(command *cli.Command) bool { return findFlag(command.Flags, "log-dirs") != nil }

// nextArgument returns the place of the next argument in the command's usage. It counts those for which a flag stands.
func (l completion) nextArgument() int {
	i := len(l.arguments)
	if takesSource(l.command) && len(flaggedSources(l.value)) > 0 {
		i++
	}
	if l.command.Name == "produce" && i > 0 && l.find("topic") != nil {
		i++
	}
	return i
}

func subcommands(line commandLine) (found []complete.Candidate) {
	if len(line.arguments) > 0 && !open.IsCluster(line.arguments[0]) {
		return nil
	}
	for _, sub := range line.command.VisibleCommands() {
		found = append(found, complete.Candidate{Word: sub.Name, About: sub.Usage})
	}
	return found
}

// flagWord completes a word that begins with a dash: the name of a flag, or its value after =.
func (l completion) flagWord(word string) []complete.Candidate {
	if !isFlag(word) {
		return l.flagNames()
	}
	if given := parseFlag(flagsOf(l.command), word); given.hasValue {
		return prefixed(strings.TrimSuffix(word, given.value), l.flagValues(given.name, given.value))
	}
	return l.flagNames()
}

// flagNames returns the flags that can still be given.
func (l completion) flagNames() (found []complete.Candidate) {
	flags := l.command.Flags
	if len(l.path) > 0 {
		flags = flagsOf(l.command)
	}
	for _, flag := range append(slices.Clip(flags), cli.HelpFlag) {
		if l.find(flag.Names()[0]) != nil && !isRepeatable(flag) {
			continue
		}
		found = append(found, complete.Candidate{Word: dashed(longName(flag)), About: flagSummary(flag)})
	}
	return found
}

// flagSummary returns the beginning of a flag's help text, which should fit into a line.
func flagSummary(flag cli.Flag) string {
	summary, _, _ := strings.Cut(flagUsage(flag), "; ")
	summary, _, _ = strings.Cut(summary, ", for example")
	return summary
}

func (l completion) flagValues(name, word string) []complete.Candidate {
	flag := findFlag(flagsOf(l.command), name)
	if !takesValue(flag) {
		return nil
	}
	values, _ := flagCompleter(flag) // a test checks that all flags are known
	return values(l, word)
}

func prefixed(prefix string, found []complete.Candidate) []complete.Candidate {
	for i := range found {
		found[i].Word = prefix + found[i].Word
	}
	return found
}
