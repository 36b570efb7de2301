package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestDemoCleansUp ends the script of make demo. Its terminal then closes, which must not keep it from removing its store.
func TestDemoCleansUp(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			var out fixture.Buffer
			tmp := t.TempDir()
			demo := exec.Command(filepath.Join(fixture.Root(t), "examples/quickstart.sh"), "--stay")
			demo.Env = append(os.Environ(), "TMPDIR="+tmp)
			demo.Stdout, demo.Stderr = &out, &out
			if err := demo.Start(); err != nil {
				t.Fatal(err)
			}
			ended := make(chan error, 1)
			go func() { ended <- demo.Wait() }()
			fixture.Eventually(t, func() bool { return out.Count("Press Ctrl-C") > 0 || len(ended) > 0 })
			if err := demo.Process.Signal(sig); err != nil {
				t.Fatalf("%v\n%s", err, &out)
			}
			fixture.Eventually(t, func() bool { return demo.Process.Signal(syscall.SIGHUP) != nil })
			status := <-ended
			if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
				t.Errorf("the demo has left %v (%v), and ended with %v\n%s", left, err, status, &out)
			}
		})
	}
}
