package e2e

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/recording"
)

var update = flag.Bool("update", false, "rewrite docs/images/session.svg")

// TestRecording runs the first session of README.md. The animation in the README must show these
// commands with their real output, as if they had run in /tmp.
func TestRecording(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash", "jq")
	want, err := recording.SVG(runSession(t, console.Load(t, "README.md", "A first session")))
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

// runSession runs examples in a new directory, and checks all that they print. In the result, /tmp
// replaces the name of that directory.
func runSession(t *testing.T, examples []console.Example) []recording.Step {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { detachAll(t, dir) })
	var steps []recording.Step
	for _, example := range examples {
		cmd := exec.Command("bash", "-euc", example.Command)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", example.Command, err, out)
		}
		if err := example.Check(string(out), ""); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, recording.Step{Command: example.Command, Output: strings.ReplaceAll(string(out), dir, "/tmp")})
	}
	return steps
}
