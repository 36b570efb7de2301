package e2e

import (
	"os"
	"testing"

	"klogfs/internal/test/console"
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
	shell.MustRun(t, console.Load(t, "docs/tutorial.md")...)
	shell.MustRun(t, console.Example{Command: "ls -A"})
}
