package fs

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
)

// oldKernel is a kernel that can't be asked to forget nodes.
type oldKernel struct{ kernel.Notifier }

func (oldKernel) PruneNotify([]uint64) fuse.Status { return fuse.ENOSYS }

const fewNodes = 50

// forEachKernel runs a test with a mount that keeps few nodes, on this kernel and on an old one.
func forEachKernel(t *testing.T, test func(*testing.T, *Mount)) {
	t.Helper()
	fixture.Require(t, "/dev/fuse", "bash")
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprint("old kernel=", old), func(t *testing.T) {
			store, err := logstore.Open([]string{t.TempDir()}, logstore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			m, err := New(local.New(store), filepath.Join(t.TempDir(), "mnt"), Options{AllowDelete: true})
			if err != nil {
				t.Fatal(err)
			}
			defer m.Wait()
			defer m.Detach()
			var notifier kernel.Notifier = m.server
			if old {
				notifier = oldKernel{notifier}
			}
			m.kernel.Nodes.Connect(notifier, fewNodes)
			test(t, m)
		})
	}
}

// bashIn returns a command that runs a script in a mount. Only another process may use the mount.
func bashIn(m *Mount, script string) *exec.Cmd {
	return exec.Command("bash", "-ec", `cd "$0"; `+script, m.Point())
}

// countNodes counts a node and all that go-fuse has below it.
func countNodes(n *gofs.Inode) int {
	count := 1
	for _, child := range n.Children() {
		count += countNodes(child)
	}
	return count
}

// TestNodesAreBounded checks that the number of nodes in memory doesn't grow with the number of names that programs have used.
func TestNodesAreBounded(t *testing.T) {
	fixture.Long(t)
	for name, script := range map[string]string{
		"records": `mkdir t-0; seq 1000 > t-0/write; ls -lR > /dev/null; grep -r 1000 t-0/offset`,
		"times":   `mkdir t-0; echo v > t-0/write; for i in {1..600}; do [ -e t-0/time/-${i}h ]; done`,
		"ranges":  `mkdir t-0; echo v > t-0/write; for i in {1..600}; do [ -e t-0/offset/0..$i ]; done`,
		"keys":    `mkdir t-0; echo cleanup.policy=compact > topics/t/config; for i in {1..600}; do echo v > topics/t/keys/$i; done`,
		"topics":  `for i in {1..40}; do mkdir topics/t$i; ls -lR t$i-0 > /dev/null; rmdir topics/t$i; done`,
	} {
		t.Run(name, func(t *testing.T) {
			forEachKernel(t, func(t *testing.T, m *Mount) {
				if out, err := bashIn(m, script).CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				fixture.Until(t, func() error {
					if n := max(m.kernel.Nodes.Len(), countNodes(m.root.EmbeddedInode())); n > 4*fewNodes {
						return fmt.Errorf("%d nodes are in memory", n)
					}
					return nil
				})
			})
		})
	}
}

// TestEvictionSparesWhatIsUsed checks that open files and working directories still work after many evictions, and
// that evicted files can be read again.
func TestEvictionSparesWhatIsUsed(t *testing.T) {
	const script = `mkdir t-0; seq 0 999 > t-0/write; echo cleanup.policy=compact,delete > topics/t/config
		exec 3< t-0/offset/7 4> topics/t/keys/new
		[ "$(< t-0/offset/8)" = 8 ]
		cd t-0/time
		ls -l "$0/t-0/offset" > /dev/null & ls -l "$0/t-0/offset" > /dev/null; wait $!
		echo value >&4; exec 4>&-
		[ "$(env pwd -P)" = "$0/t-0/time" ]
		echo "$(cat <&3) $(cat ./-1h) $(cat ../offset/8) $(cat ../../topics/t/keys/new)"`
	forEachKernel(t, func(t *testing.T, m *Mount) {
		if out, err := bashIn(m, script).CombinedOutput(); err != nil || string(out) != "7 0 8 value\n" {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
