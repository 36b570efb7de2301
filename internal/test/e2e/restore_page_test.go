package e2e

import (
	"os"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestRestorePageDeletedTopic restores a deleted topic as docs/restore.md says. Its group goes on with its next record.
func TestRestorePageDeletedTopic(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	env := append(os.Environ(), "XDG_STATE_HOME="+dir)
	shell := console.NewShell(t, dir, env, "broker:9092", kafkatest.ReserveAddr(t), "/backup/kafka", dir+"/backup",
		"/home/ana/.local/state", dir)
	mirror := console.Example{Command: "klogfs mirror --once --quiet kafka://broker:9092 /backup/kafka"}
	shell.MustRun(t, console.Example{Command: pageCluster}, mirror, console.Example{Command: "rmdir cluster/topics/orders"}, mirror)

	shell.MustRun(t, console.Vary(console.Load(t, "docs/restore.md", "Restore a deleted topic"))...)
	shell.MustRun(t,
		console.Example{Command: "cat cluster/groups/billing/orders-0/unread", Want: `{"id":2,"item":"milk"}` + "\n"},
		console.Example{Command: "klogfs umount cluster"})
}
