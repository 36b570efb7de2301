package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/recording"
)

var update = flag.Bool("update", false, "rewrite docs/images/session.svg")

// TestRecording checks that the animation in the README shows the first commands of docs/files.md with their real output.
func TestRecording(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash", "duckdb")
	want, err := recording.SVG(runSession(t, console.Load(t, "docs/files.md", "Files in a mount")))
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(fixture.Root(t), "docs/images/session.svg")
	if *update {
		fixture.WriteFile(t, name, want)
	}
	got, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s must be (-) and is (+); to rewrite it, run go test ./internal/test/e2e -run TestRecording -update:\n%s", name, diff)
	}
}

// runSession runs examples in a new directory, and returns them with the output that it has checked.
func runSession(t *testing.T, examples []console.Example) []recording.Step {
	t.Helper()
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	shell := console.NewShell(t, dir, os.Environ())
	shell.MustRun(t, examples...)
	shell.MustRun(t, console.Example{Command: "klogfs umount log"})
	var steps []recording.Step
	for _, example := range examples {
		step := recording.Step{Command: example.Command, Output: example.Want}
		if example.Interrupt {
			step.Output += "^C\n"
		}
		steps = append(steps, step)
	}
	return steps
}
