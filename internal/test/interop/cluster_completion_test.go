package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/fs"
	"klogfs/internal/test/fixture"
)

// testClusterCompletion completes topics, partitions and groups of a cluster and of its mount.
func testClusterCompletion(t *testing.T, c *testCluster) {
	c.createTopic("completed", 2, 3, nil)
	m := c.mountWithTimeout(endlessTimeout)
	m.mustEcho("groups/completing $(x)/completed-0/offset", "0")
	config := filepath.Join(t.TempDir(), "client.properties")
	fixture.WriteFile(t, config, []byte("security.protocol=PLAINTEXT\n"))
	check := func(before, after, want string) {
		t.Helper()
		got, stderr := runProgram(t, 0, klogfsBinary(t), "__complete", "--", "zsh", before, before+" "+after)
		if got+stderr != want {
			t.Errorf("%s<TAB> %s: got %q and %q, want %q", before, after, got, stderr, want)
		}
	}
	withConfig := "--bootstrap-server " + c.seeds[0] + " --command-config " + config
	for _, source := range []string{c.sourceURL(), withConfig, "--mount " + m.point} {
		check("klogfs topic describe --topic comple", source, " completed\n")
		check("klogfs groups --topic completed:", source, " 0\n 1\n")
		check("klogfs groups --group comple", source, " completing $(x)\n")
	}
	check("klogfs mirror --topic comple", c.sourceURL()+" copy", " completed\n")

	checkTreeOfCluster(t, m, strings.NewReplacer("<p>", "completed-0", "<topic>", "completed", "<group>", "completing $(x)"))

	// The brokers don't speak TLS, so this shows that the file is used.
	fixture.WriteFile(t, config, []byte("security.protocol=SSL\n"))
	check("klogfs topic describe --topic comple", withConfig, "")
}

// checkTreeOfCluster checks what klogfs(5) says about the files that the mount of a cluster lacks, and
// those that only it has. It leaves out the paths of records.
func checkTreeOfCluster(t *testing.T, m *mount, names *strings.Replacer) {
	for _, part := range fs.Tree() {
		for _, file := range part.Files {
			path := names.Replace(file.Paths[0])
			if file.NeedsCluster {
				for _, path := range file.Paths {
					m.read(names.Replace(path))
				}
			}
			if strings.Contains(path, "<") || strings.Contains(path, "offset/") {
				continue
			}
			if _, err := os.Lstat(m.path(path)); os.IsNotExist(err) != file.NeedsLogDirs {
				t.Errorf("%s: %v, but NeedsLogDirs is %v", path, err, file.NeedsLogDirs)
			}
		}
	}
}
