package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestTutorial follows docs/tutorial.md from its first command to its last, which leaves nothing behind.
func TestTutorial(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash", "jq")
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	shell := console.NewShell(t, dir, os.Environ(), "127.0.0.1:19092", kafkatest.ReserveAddr(t))
	t.Cleanup(func() { // a daemon outlives the shell
		shell.MustRun(t, console.Example{Command: "[ ! -e serve.pid ] || kill $(cat serve.pid)"})
	})
	followSteps(t, shell, console.Load(t, "docs/tutorial.md"))
	shell.MustRun(t, console.Example{Command: "ls -A"})
}

// TestFirstPage runs the first example of README.md, with each maker's tail. Each path of the tree below it exists.
func TestFirstPage(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	for _, kind := range toolKinds {
		t.Run(kind, func(t *testing.T) {
			if kind != "gnu" {
				fixture.Long(t)
			}
			followFirstPage(t, toolPath(t, kind, fileTools)+os.Getenv("PATH"))
		})
	}
}

func followFirstPage(t *testing.T, path string) {
	dir, address := t.TempDir(), kafkatest.ReserveAddr(t)
	t.Cleanup(func() { detachAll(t, dir) })
	shell := console.NewShell(t, dir, append(os.Environ(), "PATH="+path), "broker:9092", address)
	shell.MustRun(t, console.Example{
		Command: "klogfs serve --temporary --listen broker:9092 --topic orders --topic salaries &",
		Want:    "…\nklogfs: serving on …\n",
	})
	followSteps(t, shell, console.Load(t, "README.md", "klogfs"))
	paths := regexp.MustCompile(`── (\S+)`).FindAllSubmatch(readProject(t, "README.md"), -1)
	if len(paths) < 5 {
		t.Fatalf("the README's tree has %d paths", len(paths))
	}
	shell.MustRun(t, console.Example{Command: "kill $! && wait $! && klogfs mount --daemon data log"})
	for _, match := range paths {
		shell.MustRun(t, console.Example{Command: "test -e log/" + string(match[1])})
	}
	shell.MustRun(t, console.Example{Command: "klogfs umount log"})
}

// followSteps runs the commands of a page. Those with DuckDB are subtests, so that the others run without it.
func followSteps(t *testing.T, shell *console.Shell, steps []console.Example) {
	t.Helper()
	for _, step := range steps {
		if !strings.HasPrefix(step.Command, "duckdb ") {
			shell.MustRun(t, step)
			continue
		}
		t.Run("SQL", func(t *testing.T) {
			step.Delegate()
			require(t, "duckdb")
			shell.MustRun(t, step)
		})
	}
}
