package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/console"
)

// sourcePrompts has the sources on which a command runs, for each word before its dollar sign.
var sourcePrompts = map[string][]string{
	"":         {"store", "cluster", "disk", "mirror", "bucket"},
	"write":    {"store", "cluster"},
	"readonly": {"disk", "mirror", "bucket"},
	"broker":   {"cluster", "disk", "mirror", "bucket"},
	"local":    {"store", "disk", "mirror", "bucket"},
	"cluster":  {"cluster"},
}

// sourceCommand matches the first line of a command: the prompt, a tilde if the command may be repeated,
// and the command.
var sourceCommand = regexp.MustCompile(`^([a-z]*)(~?)\$ (.*\n)$`)

// sourcePrelude comes before each command of a script.
const sourcePrelude = `set -o pipefail
fails() { local out; if out=$(eval "$1" 2>&1); then echo "no error: $1"; else echo "${out##*: }"; fi; }
cat_of() { klogfs cat "$@" 2>&1 || echo "exit code $?"; }
cats() { cat_of "${@:1:$#-1}" . "${@: -1}" > $TMP/cat; cat_of "${@:1:$#-1}" $SOURCE "${@: -1}" | cmp - $TMP/cat && cat $TMP/cat; }
`

// sourceStep is a command of a script.
type sourceStep struct {
	console.Example
	line    int
	sources []string
	// repeat is true if the result comes in the background, on all sources.
	repeat bool
}

func parseSourceScript(t *testing.T, name string) []sourceStep {
	t.Helper()
	var steps []sourceStep
	for i, line := range slices.Collect(strings.Lines(string(readFile(t, name)))) {
		match := sourceCommand.FindStringSubmatch(line)
		switch {
		case line == "\n" || strings.HasPrefix(line, "# "):
		case match != nil && sourcePrompts[match[1]] != nil:
			steps = append(steps, sourceStep{console.Example{Command: match[3]}, i + 1, sourcePrompts[match[1]], match[2] != ""})
		case match != nil || len(steps) == 0:
			t.Fatalf("%s:%d: unknown prompt", name, i+1)
		case strings.HasPrefix(line, "> "):
			steps[len(steps)-1].Command += line[len("> "):]
		default:
			steps[len(steps)-1].Want += line
		}
	}
	return steps
}

// runScript runs each command of a script on its sources, before it goes on to the next command. It ends the
// test after the first command that fails, because later ones depend on it.
func (set *sourceSet) runScript(t *testing.T, name string) {
	t.Helper()
	shell, temp := newSourceShell(t, "SERVER="+set.server), map[*source]string{}
	for _, s := range set.sources {
		temp[s] = t.TempDir()
	}
	for _, step := range parseSourceScript(t, name) {
		for _, s := range set.sources {
			if !slices.Contains(step.sources, s.name) {
				continue
			}
			attempt := func(context.Context) error {
				if err := shell.run(s.mount.point, sourcePrelude, step.Example, "TMP="+temp[s], "OTHER="+s.other.point, "SOURCE="+s.from); err != nil {
					return fmt.Errorf("%s:%d: on the %s: %w", name, step.line, s.name, err)
				}
				return nil
			}
			if step.repeat || s.lags {
				retry(t, attempt)
			} else if err := attempt(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// sourceShell runs commands with bash. What they leave in the background is killed when the test ends.
type sourceShell struct {
	t   *testing.T
	env []string
	// group is the process group of all commands.
	group int
}

func newSourceShell(t *testing.T, env ...string) *sourceShell {
	t.Helper()
	// This process only keeps the ID of the group from being reused.
	leader := exec.Command("sleep", "infinity")
	leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-leader.Process.Pid, syscall.SIGKILL)
		leader.Wait()
	})
	path := "PATH=" + filepath.Dir(klogfsBinary(t)) + ":" + os.Getenv("PATH")
	return &sourceShell{t, slices.Concat(os.Environ(), []string{path, "LC_ALL=C"}, env), leader.Process.Pid}
}

// run runs prelude and the command of an example in a directory. It returns an error if the command fails or
// prints something else than expected.
func (s *sourceShell) run(dir, prelude string, e console.Example, env ...string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), hangTimeout)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-euc", prelude+e.Command)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, slices.Concat(s.env, env), &stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: s.group, Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Minute
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s\n%w\n%.2000s%.2000s", e.Command, err, &stdout, &stderr)
	}
	if err := e.Check(stdout.String(), stderr.String()); err != nil {
		return fmt.Errorf("%w%.2000s", err, &stderr)
	}
	return nil
}
