package restore_test

import (
	"os"
	"testing"

	"klogfs/internal/backup/restore"
)

// Only its owner can read a target that was empty. A dry run leaves it as it is.
func TestEmptyTargetsBecomePrivate(t *testing.T) {
	t.Parallel()
	s := counted(t, 1, nil)
	backup := s.closed()
	nodes := []restore.Node{{ID: 1, Dir: t.TempDir()}, {ID: 2, Dir: t.TempDir()}}
	for _, node := range nodes {
		s.must(os.Chmod(node.Dir, 0o755))
	}
	for _, want := range []os.FileMode{0o755, 0o700} {
		s.must(try(t, backup, restore.Options{Brokers: nodes[:1], Controllers: nodes[1:], DryRun: want == 0o755}).err)
		for _, node := range nodes {
			info, err := os.Stat(node.Dir)
			s.must(err)
			if got := info.Mode().Perm(); got != want {
				t.Errorf("node %d has the mode %v, want %v", node.ID, got, want)
			}
		}
	}
}
