package e2e

import (
	"os"
	"slices"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

// TestFAQ runs the commands of docs/faq.md, with the log directory of a real broker.
func TestFAQ(t *testing.T) {
	t.Parallel()
	require(t, "/dev/fuse", "bash", "awk", "jq")
	broker, dir := fixture.Unpack(t, "logs"), t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	shell := console.NewShell(t, dir, os.Environ(), "/var/lib/kafka/data", broker,
		"klogfs umount ../log", fixture.RealLimits+" klogfs umount ../log") // it waits in vain
	examples := console.Load(t, "docs/faq.md")
	setup := slices.IndexFunc(examples, func(e console.Example) bool { return e.Heading != examples[0].Heading })
	shell.MustRun(t, examples[:setup]...)
	// A reader is slower than this test, so retention runs meanwhile. It must keep the records with old timestamps.
	shell.MustRun(t, console.Example{Command: "echo clean > log/control"})
	shell.MustRun(t, examples[setup:]...)
}
