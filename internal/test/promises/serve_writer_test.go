package promises

import (
	"bytes"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// writeServeStates lets a program keep commits in a state directory, and packs that for each ending.
func writeServeStates(t *testing.T, old program) {
	t.Helper()
	for ending, signal := range endings {
		dir := realPath(t, t.TempDir())
		addServedDisks(t, dir)

		s := old.serve(t, dir, servedStore)
		s.commit("billing", "gzip", 4, "before the disk's commit")
		s.end(signal)

		s = old.serve(t, dir, servedMirror)
		s.commit("billing", "gzip", 25, "replaced")
		s.commit("billing", "gzip", 20, "latest")
		s.commit("new/group", "lz4", 7, "")
		s.end(signal)

		fixture.EditFile(t, filepath.Join(dir, "state", "status.json"), func(status []byte) []byte {
			return bytes.ReplaceAll(status, []byte(dir), []byte(archivePath))
		})
		serveFormat.pack(t, ending, dir, "state")
	}
}
