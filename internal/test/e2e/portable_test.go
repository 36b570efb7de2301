package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/foldfs"
	"klogfs/internal/test/s3test"
)

// TestPortable stands in for tests on a Mac. The tag portable selects on Linux the code that macOS runs, with its refusals.
//
// The scripts in testdata/portable call that build "portable", and prepare their data with the usual klogfs. They run in a
// usual directory, and in one that ignores case. $FOLDING is true in the second.
func TestPortable(t *testing.T) {
	fixture.Long(t) // it compiles klogfs again
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	program := filepath.Join(t.TempDir(), "portable")
	goCommand(t, "build", "-tags", "portable", "-ldflags=-s -w", "-o", program, "klogfs")

	for _, place := range []string{"usual", "folding"} {
		t.Run(place, func(t *testing.T) {
			params := portableParams(t, program, "FOLDING="+fmt.Sprint(place == "folding"))
			params.Dir = "testdata/portable"
			if place == "folding" {
				params.WorkdirRoot = foldfs.Start(t, "foldfs")
			}
			testscript.Run(t, params)
		})
	}
	t.Run("shared", func(t *testing.T) {
		params := portableParams(t, program, portableVariable+"="+program)
		for _, name := range sharedScripts {
			params.Files = append(params.Files, "testdata/script/"+name+".txtar")
		}
		testscript.Run(t, params)
	})
}

// sharedScripts are scripts of TestScripts that also run with the portable build, wherever runsPortably allows it.
// The others mostly give a mount to the commands.
var sharedScripts = []string{
	"cat_file", "cat_where", "check_verdict", "dump", "restore_running", "restore_schemas", "restore_twice", "serve_command",
}

// portableParams gives scripts the portable build, the file $LIB with shell functions, an empty bucket $BUCKET, a directory
// $USUAL that heeds case, and one more variable.
func portableParams(t *testing.T, program, variable string) testscript.Params {
	params := scriptParams(t)
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		tb := env.T().(testing.TB)
		bucket := s3test.Start(tb)
		env.Vars = append(env.Vars, bucket.Env()...)
		env.Vars = append(env.Vars, variable)
		env.Setenv("BUCKET", bucket.Address("backup"))
		env.Setenv("USUAL", tb.TempDir())
		env.Setenv("LIB", filepath.Join(fixture.Root(t), "internal/test/e2e/testdata/portable/lib.sh"))
		env.Setenv("PATH", filepath.Dir(program)+":"+env.Getenv("PATH"))
		return setup(env)
	}
	return params
}

// portableVariable names the portable build. If it is set, klogfs lets that build run the commands that work on macOS.
const portableVariable = "E2E_PORTABLE"

// execPortable replaces this process by the portable build, if portableVariable asks for that.
func execPortable() {
	program := os.Getenv(portableVariable)
	if program == "" || !runsPortably(os.Args[1:]) {
		return
	}
	err := syscall.Exec(program, os.Args, os.Environ())
	fmt.Fprintln(os.Stderr, "run the portable build:", err)
	os.Exit(exitBug)
}

// runsPortably reports whether a command line only reads directories, talks to a cluster, or serves a temporary store.
func runsPortably(args []string) bool {
	if len(args) == 0 {
		return true
	}
	switch args[0] {
	case "mount", "umount", "mirror":
		return false
	case "cat", "top", "check", "dump-log", "health":
		return true
	}
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end] // the command that serve runs
	}
	return slices.ContainsFunc(args, func(arg string) bool {
		return strings.HasPrefix(arg, "kafka://") || slices.Contains([]string{"--temporary", "--read-only", "--describe", "--list"}, arg)
	})
}
