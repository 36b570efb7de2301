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

// makeBrokerDir writes the log directory broker. Without its marker, a store is a broker's directory. TestPages in
// internal/test/interop runs the recorded commands on the disk of a real broker, too.
const makeBrokerDir = `klogfs mount --daemon broker log
for t in _schemas payments; do mkdir log/topics/$t; cat "$0/examples/schemas/$t.jsonl" >> log/$t-0/write.jsonl; done
echo 2 > log/groups/billing/payments-0/offset
klogfs umount log
rm broker/klogfs.json`

// TestRecording checks that the animation in the README shows commands of docs/sources.md with their real output, as if
// they had run in /tmp.
func TestRecording(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash", "jq")
	want, err := recording.SVG(runSession(t, makeBrokerDir, console.Load(t, "docs/sources.md", "A broker's disk")))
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

// runSession runs a script and then examples in a new directory, and checks all that the examples print. In the result,
// /tmp replaces the name of that directory.
func runSession(t *testing.T, setup string, examples []console.Example) []recording.Step {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { detachAll(t, dir) })
	run := func(command string) []byte {
		cmd := exec.Command("bash", "-euc", strings.ReplaceAll(command, "/var/lib/kafka/data", "broker"), fixture.Root(t))
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return out
	}
	run(setup)
	var steps []recording.Step
	for _, example := range examples {
		out := run(example.Command)
		if err := example.Check(string(out), ""); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, recording.Step{Command: example.Command, Output: strings.ReplaceAll(console.WithSyslog(string(out)), dir, "/tmp")})
	}
	return steps
}
