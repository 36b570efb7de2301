package e2e

import (
	"path/filepath"
	"testing"

	"github.com/hanwen/go-fuse/v2/posixtest"
)

// posixTests has the tests of go-fuse that apply to files in keys/. These files can be created,
// written, read, truncated and deleted. Tests of renames, links, directories, modes and attributes
// don't apply.
var posixTests = []string{
	"AppendWrite", "DirectIO", "FcntlFlockSetLk", "FdLeak", "FileLarge", "LseekEnxioCheck", "LseekHoleSeeksToEOF", "ParallelFileOpen",
	"ReadDirBasic", "ReadDirConsistency", "TruncateFile",
}

// TestPosix checks that the files in keys/ of a compacted topic behave like those of other file
// systems.
func TestPosix(t *testing.T) {
	require(t, "/dev/fuse")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "store"), point)
	for _, name := range posixTests {
		mustRun(t, point, "mkdir topics/"+name+"; echo cleanup.policy=compact > topics/"+name+"/config")
		t.Run(name, func(t *testing.T) { posixtest.All[name](t, filepath.Join(point, "topics", name, "keys")) })
	}
	mustRun(t, dir, "klogfs umount mnt")
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
}
