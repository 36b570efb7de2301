package restore

import (
	"os"
	"testing"
)

// ObserveSyncs calls a function after each sync of a target, until the test ends. The test must not be parallel.
func ObserveSyncs(t *testing.T, fileSystemSynced, dirSynced func(dir string)) {
	realFileSystem, realDir := syncFileSystem, syncDir
	t.Cleanup(func() { syncFileSystem, syncDir = realFileSystem, realDir })
	syncFileSystem = func(dir *os.File) error {
		defer fileSystemSynced(dir.Name())
		return realFileSystem(dir)
	}
	syncDir = func(dir string) error {
		defer dirSynced(dir)
		return realDir(dir)
	}
}
