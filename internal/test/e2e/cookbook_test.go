package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

const (
	// fileTools are the commands that TestCookbook replaces with those of busybox.
	fileTools = "cat tail head wc cp dd"
	// uutils is the directory with the commands of uutils coreutils.
	uutils = "/usr/lib/cargo/bin/coreutils"
)

// TestCookbook runs the examples in docs/cookbook.md, and compares their output with the page. It does so with the commands of
// GNU, busybox and uutils coreutils. The cp of uutils opens write.blob twice, and changes its mode while it is open. That
// stores one value, and the mode stays.
func TestCookbook(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "jq", "python3")
	for _, kind := range toolKinds {
		t.Run(kind, func(t *testing.T) {
			if kind != "gnu" {
				fixture.Soak(t)
			}
			first := toolPath(t, kind, fileTools)
			testscript.Run(t, testscript.Params{
				Files: []string{"testdata/cookbook.txtar", "testdata/cookbook_sql.txtar", "testdata/cookbook_copy.txtar", "testdata/cookbook_csv.txtar"},
				Cmds: map[string]func(*testscript.TestScript, bool, []string){
					"mounted": mounted, "bash": bash, "examples": examples, "require": requireInScript,
				},
				Setup: func(env *testscript.Env) error {
					env.Setenv("PATH", first+env.Getenv("PATH"))
					env.Setenv("ROOT", fixture.Root(t))
					env.Values[scriptTest{}] = env.T()
					env.Defer(func() { detachAll(t, env.WorkDir) })
					return nil
				},
			})
		})
	}
}

// toolKinds are the makers of cat, tail and other commands that the tests use.
var toolKinds = []string{"gnu", "busybox", "uutils"}

// toolPath returns what to put before PATH to get the commands of one of toolKinds. For busybox, only tools are replaced.
func toolPath(t *testing.T, kind, tools string) string {
	t.Helper()
	switch kind {
	case "gnu":
		return ""
	case "uutils":
		require(t, uutils)
		return uutils + ":"
	}
	require(t, "busybox")
	path, err := exec.LookPath("busybox")
	if err != nil {
		t.Fatal(err)
	}
	busybox := t.TempDir()
	for _, tool := range strings.Fields(tools) {
		if err := os.Symlink(path, filepath.Join(busybox, tool)); err != nil {
			t.Fatal(err)
		}
	}
	return busybox + ":"
}

// examples is the script command "examples PAGE COUNT [OLD=NEW]… [HEADING]…". It runs the commands of a page, or
// those under the headings, and compares their output with the page. There must be at least COUNT commands.
// Package console has the details.
func examples(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: examples PAGE COUNT [OLD=NEW]… [HEADING]…")
	}
	var oldnew, headings []string
	for _, arg := range args[2:] {
		if old, replacement, ok := strings.Cut(arg, "="); ok {
			oldnew = append(oldnew, old, replacement)
		} else {
			headings = append(headings, arg)
		}
	}
	all, err := console.Select(ts.ReadFile(args[0]), headings...)
	ts.Check(err)
	if minimum, err := strconv.Atoi(args[1]); err != nil || len(all) < minimum {
		ts.Fatalf("%s has %d examples, want at least %s", args[0], len(all), args[1])
	}
	ts.Check(ts.Exec("env"))
	env := strings.Split(strings.TrimSuffix(ts.ReadFile("stdout"), "\n"), "\n")
	shell := console.NewShell(ts.Value(scriptTest{}).(testing.TB), ts.MkAbs("."), env, oldnew...)
	for _, example := range all {
		ts.Check(shell.Run(example))
	}
}
