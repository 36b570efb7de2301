package e2e

import (
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
)

// hostileGroups are names that a shell must neither run nor change. Each begins with another digit.
var hostileGroups = []string{`1 a b`, `2'a"b\c'`, "3$(touch ran)`touch ran`;touch ran", `4!x*?[a]{b,c}~#&|<>`, `5a:b=c,d/e@f`, `6é日本`, `7%s\n$HOME`}

// completionCases returns pairs of what is typed, and the words after klogfs that the line then has, with | between them.
// ⇥ is TAB, and ← moves the cursor left. $W stands for the working directory, which is also the home directory.
func completionCases(shell string) [][2]string {
	cases := [][2]string{
		{"rec⇥.", "recover|."},
		{"topic --mount mnt desc⇥--if⇥.", "topic|--mount|mnt|describe|--if-exists|."},
		{"mount --isolation=read_c⇥.", "mount|--isolation=read_committed|."},
		{"topic alter --config cleanup⇥compact", "topic|alter|--config|cleanup.policy=compact"},
		{"check my⇥s⇥.", "check|my dir/sub/."},
		{"check ~/my⇥s⇥.", "check|$W/my dir/sub/."},
		{"check $HOME/st⇥.", "check|$W/store/."},
		{"dump-log --files=a,my⇥f⇥.", "dump-log|--files=a,my dir/file|."},
		{"umount m⇥.", "umount|mnt|."},
		{"top mn⇥.", "top|mnt|."},
		{"follow m⇥a⇥.", "follow|mnt/audit-0|."},
		{"topic describe --mount 'mnt' --topic o⇥.", "topic|describe|--mount|mnt|--topic|orders|."},
		{"topic describe --log-dirs ~/store --topic=o⇥.", "topic|describe|--log-dirs|$W/store|--topic=orders|."},
		{"groups --log-dirs=store --topic orders:0,⇥.", "groups|--log-dirs=store|--topic|orders:0,1|."},
		{"groups --log-dirs broker --group ws⇥.", "groups|--log-dirs|broker|--group|ws/odd group|."},
		{"groups --mount mnt --group 5a:b=⇥.", "groups|--mount|mnt|--group|5a:b=c,d/e@f|."},
		{"groups --mount mnt --group 8⇥.", "groups|--mount|mnt|--group|8."}, // this group has a newline
		{"groups --mount missing --group x⇥.", "groups|--mount|missing|--group|x."},
	}
	if shell != "fish" { // it shows a script only the line up to the cursor
		const after = " --log-dirs ~/store"
		cases = append(cases, [2]string{"topic describe --topic o" + after + strings.Repeat("←", len(after)) + "⇥", "topic|describe|--topic|orders|--log-dirs|$W/store"})
	}
	if shell == "bash" { // the other shells complete a variable here
		cases = append(cases, [2]string{`groups --log-dirs store --group "3$⇥"`, "groups|--log-dirs|store|--group|3$"})
	}
	for _, quote := range []string{"", `'`, `"`} {
		line, want := "groups --log-dirs store", "groups|--log-dirs|store"
		for _, group := range hostileGroups {
			line, want = line+" --group "+quote+group[:1]+"⇥", want+"|--group|"+group
		}
		cases = append(cases, [2]string{line, want})
	}
	return cases
}

// TestCompletionInShells presses TAB in real shells, with the scripts loaded in both ways.
func TestCompletionInShells(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "tmux")
	dir := completionHome(t)
	before := fixture.States(t, filepath.Join(dir, "store"))
	const bashCompletion = "/usr/share/bash-completion/bash_completion"
	for _, shell := range []struct {
		name, needs, start, setup string
		installed                 bool
	}{
		{"bash", "bash", "bash --norc", `PS1='ready> '; source <(klogfs completion bash)`, false},
		{"zsh", "zsh", "zsh -f", `PS1='ready> '; bindkey -e; source <(klogfs completion zsh)`, false},
		{"fish", "fish", "fish -N", `function fish_prompt; echo 'ready> '; end; klogfs completion fish | source`, false},
		{"bash installed", bashCompletion, "BASH_COMPLETION_USER_DIR=$HOME/.scripts bash --norc", `PS1='ready> '; source ` + bashCompletion, true},
		{"zsh installed", "zsh", "zsh -f", `PS1='ready> '; bindkey -e; fpath+=~/.scripts; autoload compinit; compinit -uD`, true},
		{"fish installed", "fish", "fish -N", `function fish_prompt; echo 'ready> '; end; set fish_complete_path ~/.scripts`, true},
	} {
		t.Run(shell.name, func(t *testing.T) {
			require(t, shell.needs)
			term := startShell(t, dir, shell.start)
			term.typeText(shell.setup + "\n")
			cases := completionCases(shell.name)
			if shell.installed {
				cases = cases[:2]
			}
			for _, c := range cases {
				term.checkCompletion(c[0], strings.ReplaceAll(c[1], "$W", dir))
			}
			term.checkList(strings.HasPrefix(shell.name, "bash"))
		})
	}
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("a shell has run the name of a group")
	}
	if !maps.Equal(before, fixture.States(t, filepath.Join(dir, "store"))) {
		t.Error("completion has changed the store")
	}
}

// completionHome returns a directory with a store, its mount, a broker's disk and the scripts.
func completionHome(t *testing.T) string {
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	daemon := startCommand(t, exec.Command("klogfs", "mount", "--create", "-c", "offsets.topic.num.partitions=1", store, point), point)
	mustRun(t, dir, `set -e; mkdir -p mnt/orders-{0,1} mnt/audit-0 'my dir/sub' .scripts/completions; touch 'my dir/file'
		klogfs completion bash > .scripts/completions/klogfs; klogfs completion zsh > .scripts/_klogfs; klogfs completion fish > .scripts/klogfs.fish
		ln -s `+fixture.Unpack(t, "logs")+` broker`)
	for _, group := range append([]string{"8\ntouch ran\n"}, hostileGroups...) {
		name, _ := tree.Escape(group)
		if err := os.WriteFile(filepath.Join(point, "groups", name, "orders-0", "offset"), []byte("0\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	unmount(t, daemon, point)
	daemon = startCommand(t, exec.Command("klogfs", "mount", "--read-only", store, point), point)
	t.Cleanup(func() { unmount(t, daemon, point) })
	return dir
}

// shellTerminal is a terminal with an interactive shell.
type shellTerminal struct {
	terminal
	// words is the file to which the command show writes its arguments.
	words string
}

func startShell(t *testing.T, home, shell string) *shellTerminal {
	dir := t.TempDir()
	term := &shellTerminal{terminal{t, dir}, filepath.Join(dir, "words")}
	show := fmt.Sprintf(`shift; IFS='|'; printf %%s "$*" > '%[1]s.new'; mv '%[1]s.new' '%[1]s'`, term.words)
	if err := os.WriteFile(filepath.Join(dir, "show"), []byte("#!/bin/sh\n"+show+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	env := fmt.Sprintf("export HOME='%s' PATH='%s:%s' LC_ALL=C.UTF-8 HISTFILE= INPUTRC=/dev/null; exec env ", home, dir, os.Getenv("PATH"))
	term.tmux("-f", "/dev/null", "new-session", "-d", "-x", "200", "-y", "50", "-c", home, "sh", "-c", env+shell)
	t.Cleanup(func() { term.tmux("kill-server") })
	return term
}

func (term *shellTerminal) typeText(text string) {
	term.t.Helper()
	term.press("-l", "--", strings.NewReplacer("⇥", "\t", "←", "\x02", "\n", "\r").Replace(text))
}

// typeCommand types the beginning of a command of klogfs, once the shell is ready.
func (term *shellTerminal) typeCommand(text string) {
	term.t.Helper()
	term.await(`^ready>\s*\z`)
	term.typeText("klogfs " + text)
}

// checkCompletion types a command, and passes its words to show instead of running it.
func (term *shellTerminal) checkCompletion(keys, want string) {
	term.t.Helper()
	os.Remove(term.words)
	term.typeCommand(keys + "\x01show \n")
	var words []byte
	fixture.Until(term.t, func() (err error) {
		if words, err = os.ReadFile(term.words); err != nil {
			return fmt.Errorf("%s: %w\n%s", keys, err, term.tmux("capture-pane", "-p"))
		}
		return nil
	})
	if string(words) != want {
		term.t.Errorf("%s:\n got %s\nwant %s\n%s", keys, words, want, term.tmux("capture-pane", "-p"))
	}
}

// checkList checks the list of several candidates. Bash has no descriptions.
func (term *shellTerminal) checkList(isBash bool) {
	term.t.Helper()
	keys, want := "check --⇥", `--quiet .*print only problems`
	if isBash {
		keys, want = "check --⇥⇥", `--json +--max-age`
	}
	term.typeCommand(keys)
	term.await(want)
}

// TestCompletionGivesUp checks that completion ends silently if a mount or a cluster never answers.
func TestCompletionGivesUp(t *testing.T) {
	require(t, "/dev/fuse", "bash", "timeout")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "store"), point)
	defer unmount(t, daemon, point)
	mustRun(t, point, "mkdir topics/t")
	silent, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	defer stopProcess(t, daemon.Process.Pid)()
	got := mustRun(t, dir, "export "+fixture.RealLimits+`; for line in 'groups --mount mnt --topic ' 'groups --mount mnt --group ' 'check mnt/' 'groups kafka://`+silent.Addr().String()+` --topic '; do
			{ timeout -s KILL 100 klogfs __complete -- zsh "klogfs $line" "klogfs $line"; echo $?; } &
		done; wait`)
	if got != "0\n0\n0\n0" {
		t.Errorf("got %q, want only four exit codes 0", got)
	}
}
