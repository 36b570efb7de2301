package e2e

import (
	iofs "io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/fs"
)

// TestTreeIsDocumented compares fs.Tree, the source of klogfs(5), with a real mount.
func TestTreeIsDocumented(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "store"), point)
	defer unmount(t, daemon, point)
	mustRun(t, point, `set -e; klogfs topic create --mount . --topic t --config cleanup.policy=compact
		echo value > topics/t/keys/k; echo 0 > groups/g/t-0/offset`)
	instance := strings.NewReplacer("<p>", "t-0", "<topic>", "t", "<group>", "g", "<key>", "k", "<n>", "0",
		"<id>", "1", "<a>", "0", "<b>", "1", "<t>", "-1h", "<t1>", "-1h", "<t2>", "2100-01-01T00:00")
	var documented []string
	for _, part := range fs.Tree() {
		for _, file := range part.Files {
			for _, pattern := range file.Paths {
				path := instance.Replace(pattern)
				info, err := os.Stat(point + "/" + path)
				if file.NeedsCluster {
					if !os.IsNotExist(err) {
						t.Errorf("only the mount of a cluster should have %s: %v", pattern, err)
					}
				} else if err != nil || info.IsDir() != strings.HasSuffix(path, "/") && pattern != "topics/<topic>/<n>" {
					t.Errorf("fs.Tree has %s, but a mount doesn't: %v", pattern, err)
				}
				documented = append(documented, path)
			}
		}
	}
	skipped := regexp.MustCompile(`^raw/|__consumer_offsets`) // Kafka's own files, and more of the same
	err := iofs.WalkDir(os.DirFS(point), ".", func(path string, _ iofs.DirEntry, err error) error {
		isOrContains := func(d string) bool { return d == path || strings.HasPrefix(d, path+"/") }
		if path != "." && !skipped.MatchString(path) && !slices.ContainsFunc(documented, isOrContains) {
			t.Errorf("a mount has %s, but fs.Tree doesn't", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
