package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/console"
	"klogfs/internal/fixture"
)

const (
	// fileTools are the commands that TestCookbook replaces with those of busybox.
	fileTools = "cat tail head wc cp dd"
	// uutils is the directory with the commands of uutils coreutils.
	uutils = "/usr/lib/cargo/bin/coreutils"
)

// TestCookbook runs all examples in docs/cookbook.md in order, and compares their output with the
// page. It does so with the commands of GNU, busybox and uutils coreutils.
func TestCookbook(t *testing.T) {
	require(t, "/dev/fuse", "bash", "rsync", "busybox", "jq", "python3")
	for kind, first := range toolPaths(t, fileTools) {
		t.Run(kind, func(t *testing.T) {
			if kind == "uutils" {
				require(t, uutils)
			}
			broker := fixture.Unpack(t, "logs")
			testscript.Run(t, testscript.Params{
				Files: []string{"testdata/cookbook.txtar"},
				Cmds: map[string]func(*testscript.TestScript, bool, []string){
					"mounted": mounted, "bash": bash, "examples": examples,
				},
				Setup: func(env *testscript.Env) error {
					env.Setenv("PATH", first+env.Getenv("PATH"))
					env.Setenv("BROKER", broker)
					env.Setenv("ROOT", fixture.Root(t))
					env.Defer(func() { detachAll(t, env.WorkDir) })
					return nil
				},
			})
		})
	}
}

// toolPaths returns what to put before PATH to get the commands of GNU, busybox and uutils coreutils. In
// the one for busybox, only tools are replaced.
func toolPaths(t *testing.T, tools string) map[string]string {
	t.Helper()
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
	return map[string]string{"gnu": "", "busybox": busybox + ":", "uutils": uutils + ":"}
}

// examples is the script command "examples DOCUMENT MINIMUM". It runs the commands in the console
// blocks of a document, and compares their output with the document. The document must have at
// least MINIMUM commands.
func examples(ts *testscript.TestScript, _ bool, args []string) {
	doc, err := os.ReadFile(args[0])
	ts.Check(err)
	all := console.Examples(string(doc))
	for _, example := range all {
		if err := ts.Exec("bash", "-euc", example.Command); err != nil {
			ts.Fatalf("%s: %v", example.Command, err)
		}
		ts.Check(example.Check(ts.ReadFile("stdout"), ts.ReadFile("stderr")))
	}
	if minimum, err := strconv.Atoi(args[1]); err != nil || len(all) < minimum {
		ts.Fatalf("%s has %d examples, want at least %s", args[0], len(all), args[1])
	}
}
