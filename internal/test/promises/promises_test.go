// Package promises tests the two promises of klogfs. A program that follows the user docs keeps working: a line of the
// lists in testdata/promises changes only together with its upgrade step in the changelog. Stored data opens, whole, in
// every later release: the archives there were written by earlier commits.
//
// The tests are not parallel: a command that one starts would have a copy of the files that another has open in a mount.
package promises

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/cli"
	"klogfs/internal/test/fixture"
)

// asProgram is an environment variable that makes the test binary run as the klogfs command.
const asProgram = "KLOGFS_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(cli.Run(os.Args, os.Stdout, os.Stderr))
	}
	syscall.Umask(0o022) // the modes of files are promised
	fixture.Main(m)
}

// program is the path of a klogfs binary.
type program string

// current is the code under test.
const current program = "/proc/self/exe"

// command returns a command that runs in dir. The first word is the name under which the program is called.
func (p program) command(dir string, words ...string) *exec.Cmd {
	return &exec.Cmd{
		Path: string(p), Args: words, Dir: dir,
		Env:         append(os.Environ(), asProgram+"=1", "TZ=UTC", "HOME="+dir, "XDG_CACHE_HOME="+filepath.Join(dir, "cache")),
		SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM},
	}
}

// result is how a command has ended.
type result struct {
	code           int
	stdout, stderr string
}

// try runs a command line in dir. Spaces separate its words.
func (p program) try(t *testing.T, dir, line string) result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := p.command(dir, strings.Fields(line)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v", line, err)
	}
	return result{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// run is like try for a command that must succeed, and returns its output.
func (p program) run(t *testing.T, dir, line string) string {
	t.Helper()
	r := p.try(t, dir, line)
	if r.code != 0 {
		t.Fatalf("%s: exit code %d\n%s%s", line, r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func checkEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%.2000s", what, diff)
	}
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return content
}
